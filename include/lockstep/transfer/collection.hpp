// Garbage collection of the chunk store. A chunk is kept if the committed tree, a snapshot, a local log entry, a
// pending proposal or a transfer needs it. Finding these chunks takes a while, so the store also keeps every chunk that
// is stored or looked up meanwhile.
//
// A needed chunk that is missing was lost to damage, and is fetched from other members. While a needed chunk list is
// missing, nothing is removed, because the chunks that it references are unknown.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/codec/command.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/storage/chunk_store_types.hpp>
#include <lockstep/transfer/log_contents.hpp>
#include <lockstep/transfer/tree_store.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

struct collection_options {
    /// A collection is due once the store has grown by this much, and by at least a quarter, since the last one.
    std::uint64_t grown_bytes = 256 << 20;
    std::size_t piece_bytes = 1 << 20;  ///< bytes of the log to read at a time
    duration retry_after = std::chrono::seconds(30);
    duration hurry_pause = std::chrono::seconds(10);  ///< minimum time between collections requested by hurry()
    /// The delay between startup and the first collection that is not urgent. Chunks arrive before the command that
    /// references them. After a restart, such chunks look unused until the proposing node repeats its prepare_query.
    duration first_after = std::chrono::seconds(60);
};

/// The roots of a collection: it keeps these chunks, these manifests, and every chunk that the manifests list.
struct content_roots {
    std::vector<content_hash> manifests;
    std::vector<content_hash> chunks;
    std::vector<content::chunk_ref> stored;  ///< small contents that the log may no longer have; fetched if missing

    /// Adds the snapshot that the next start loads. The log entries that carried its small files may be compacted away,
    /// so those contents must be in the chunk store.
    void add_saved(const tree_snapshot& snapshot) {
        add(snapshot);
        snapshot.tree.for_each([this](const folder::entry& e) {
            for_each_inline_content(e, [this](const content::chunk_ref& ref) { stored.push_back(ref); });
        });
    }
    void add(const folder::tree& tree) {
        tree.for_each([this](const folder::entry& e) {
            if (e.manifest != content_hash{}) manifests.push_back(e.manifest);
            for_each_inline_content(e, [this](const content::chunk_ref& ref) { chunks.push_back(ref.hash); });
        });
    }
    void add(const tree_snapshot& snapshot) {
        if (!snapshot.manifest.empty()) manifests.push_back(sha256(snapshot.manifest.view()));
        add(snapshot.tree);
    }
    /// Sorts the hashes and removes duplicates.
    static void tidy(std::vector<content_hash>& names) {
        std::sort(names.begin(), names.end());
        names.erase(std::unique(names.begin(), names.end()), names.end());
    }
};

struct collection_callbacks {
    unique_function<void(content_roots&)> add_roots;  ///< adds the contents to keep, besides those in the log
    unique_function<void(const storage::collection_report&)> collected;
    /// A write failed, leaving durability unknown: the node must stop.
    unique_function<void(const storage_error&)> failed;
};

/// `Member` is a lockstep::member, `Exchange` a content_exchange and `Store` its chunk store. Runs on the event loop.
template <class Member, runtime Runtime, class Exchange, class Store>
class collection {
public:
    collection(Member& member, Runtime& rt, Exchange& exchange, Store& store, collection_options options,
               collection_callbacks callbacks)
        : member_(member), rt_(rt), exchange_(exchange), store_(store), options_(options),
          callbacks_(std::move(callbacks)) {}
    collection(const collection&) = delete;
    collection& operator=(const collection&) = delete;

    /// Continues a collection, or begins one if one is due.
    void turn() {
        if (!first_turn_) hurry_if_space_is_low();
        if (now_ == stage::idle && is_due()) return begin();
        if (now_ == stage::syncing_log && member_.log_durable() >= std::min(log_end_, member_.log_end()))
            return read_log(member_.log_base() + 1);
    }
    /// Call when the disk is full or chunks are damaged. Requests a collection even if the store has not grown.
    void hurry() noexcept { hurried_ = true; }
    bool under_way() const noexcept { return now_ != stage::idle; }

private:
    enum class stage : std::uint8_t {
        idle,
        syncing_log,  ///< waiting for pending log writes, since only durable log entries can be read back
        working
    };
    static constexpr std::size_t manifests_at_once = 256;

    bool is_due() const {
        if (!store_.works() || rt_.now() < not_before_) return false;
        return hurried_ || (has_grown() && rt_.now() >= *first_turn_ + options_.first_after);
    }

    /// Requests a collection right after startup if disk space is low. Otherwise the node could run out of space for
    /// its log and journal before `first_after` has passed.
    void hurry_if_space_is_low() {
        first_turn_ = rt_.now();
        if (options_.first_after == duration::zero() || !has_grown()) return;
        store_.ask_for_room(alive_.guard([this](std::optional<std::uint64_t> free) {
            if (free && *free < options_.grown_bytes) hurry();
        }));
    }

    bool has_grown() const {
        return store_.status().bytes >= bytes_after_ + std::max(options_.grown_bytes, bytes_after_ / 4);
    }

    /// Begins a collection. Until it ends, the store keeps every chunk that is stored or looked up.
    void begin() {
        if (!store_.begin_collection()) return;
        if (std::exchange(hurried_, false)) not_before_ = rt_.now() + options_.hurry_pause;
        roots_ = {};
        stop_mending();
        callbacks_.add_roots(roots_);
        exchange_.begin_collection(roots_.manifests, roots_.chunks);
        log_end_ = member_.log_end();
        now_ = stage::syncing_log;
        sometimes(probe::collection_waited_for_disk, member_.log_durable() < log_end_);
        turn();
    }

    void read_log(log_index from) {
        now_ = stage::working;
        from = std::max(from, member_.log_base() + 1);
        if (from > member_.log_durable()) return end_log();
        member_.read_log(from, member_.log_durable(), options_.piece_bytes,
                         alive_.guard([this, from](std::vector<raft::entry> entries) {
                             if (entries.empty() && from > member_.log_base()) return give_up();
                             for (const auto& e : entries) {
                                 if (e.kind != raft::entry_kind::command) continue;
                                 // A command in a newer format may reference any chunk, so none is safe to remove.
                                 if (version_of_command(e.data.view()) > newest_command_version) return give_up();
                                 if (!is_chunked_command(e.data.view())) continue;
                                 if (const auto command = decode_command(e.data))
                                     roots_.manifests.push_back(sha256(command->content.view()));
                             }
                             read_log(entries.empty() ? from : entries.back().index + 1);
                         }));
    }

    /// Adds the roots again after reading the log. A concurrent compaction may have dropped log entries before they
    /// were read. If their contents are still needed, the committed tree or a snapshot references them by now.
    void end_log() {
        callbacks_.add_roots(roots_);
        content_roots::tidy(roots_.manifests);
        read_manifests(0);
    }

    void read_manifests(std::size_t at) {
        if (at == roots_.manifests.size()) return collect();
        const std::size_t end = std::min(at + manifests_at_once, roots_.manifests.size());
        std::vector<content_hash> some(roots_.manifests.begin() + static_cast<std::ptrdiff_t>(at),
                                       roots_.manifests.begin() + static_cast<std::ptrdiff_t>(end));
        exchange_.read_chunks(some, alive_.guard([this, some, end](std::vector<std::optional<shared_bytes>> read) {
            if (!are_read(some, read)) return give_up();
            std::vector<content::chunk_ref> pieces;
            for (std::size_t i = 0; i < read.size(); ++i) {
                if (!read[i]) {
                    if (!exchange_.awaits(some[i])) lost_.manifests.push_back(some[i]);
                    continue;
                }
                const auto list = content::decode_manifest(read[i]->view());
                if (!list) continue;
                if (list->level == 1) needs(list->refs);  // the manifest lists the chunks directly
                else pieces.insert(pieces.end(), list->refs.begin(), list->refs.end());
            }
            read_lists(std::move(pieces), end);
        }));
    }

    void read_lists(std::vector<content::chunk_ref> pieces, std::size_t next_manifest) {
        std::vector<content_hash> names;
        for (const auto& piece : pieces) names.push_back(piece.hash);
        sometimes(probe::collection_kept_list_in_pieces, !pieces.empty());
        roots_.chunks.insert(roots_.chunks.end(), names.begin(), names.end());
        exchange_.read_chunks(
            names, alive_.guard([this, names, pieces, next_manifest](std::vector<std::optional<shared_bytes>> read) {
                if (!are_read(names, read)) return give_up();
                for (std::size_t i = 0; i < read.size(); ++i) {
                    if (!read[i]) {
                        if (!exchange_.awaits(names[i])) lost_.pieces.push_back(pieces[i]);
                        continue;
                    }
                    if (const auto refs = content::decode_piece(read[i]->view())) needs(*refs);
                }
                read_manifests(next_manifest);
            }));
    }

    /// Marks these chunks as needed. A chunk that is neither stored nor being fetched counts as lost to damage.
    void needs(const std::vector<content::chunk_ref>& refs) {
        for (const auto& ref : refs) {
            roots_.chunks.push_back(ref.hash);
            if (!store_.holds(ref.hash) && !exchange_.awaits(ref.hash)) lost_.chunks.push_back(ref);
        }
    }

    /// Requests all lost chunks from other members. The requests protect the chunks that they fetch, and stay open
    /// until the next collection.
    void mend() {
        for (const auto& ref : roots_.stored)
            if (!store_.holds(ref.hash) && !exchange_.awaits(ref.hash)) lost_.chunks.push_back(ref);
        for (const auto& name : lost_.manifests)
            mend_by([&](auto done) { return exchange_.ensure(name, no_node, std::move(done)); });
        for (const auto* refs : {&lost_.pieces, &lost_.chunks})
            if (!refs->empty()) mend_by([&](auto done) { return exchange_.ensure(*refs, no_node, std::move(done)); });
    }
    template <class Ask>
    void mend_by(Ask ask) {
        struct mending {
            typename Exchange::id id{};
            bool done = false;
        };
        const auto m = std::make_shared<mending>();
        m->id = ask(alive_.guard([this, m] {  // the callback may run before ask() returns
            sometimes(probe::damaged_chunk_fetched_anew);
            m->done = true;
            mending_.erase(m->id);
        }));
        if (!m->done) mending_.insert(m->id);
    }
    void stop_mending() {
        for (const auto id : std::exchange(mending_, {})) exchange_.cancel(id);
    }

    /// Returns false if a chunk list in `names` is in the store but could not be read. The chunks that it references
    /// are then unknown, so nothing may be removed.
    bool are_read(const std::vector<content_hash>& names, const std::vector<std::optional<shared_bytes>>& read) const {
        for (std::size_t i = 0; i < names.size(); ++i)
            if (!read[i] && exchange_.has(names[i])) return false;
        return true;
    }

    void collect() {
        mend();
        const bool knows_all = lost_.manifests.empty() && lost_.pieces.empty();
        lost_ = {};
        if (!knows_all) return give_up();
        auto live = std::move(roots_.chunks);
        live.insert(live.end(), roots_.manifests.begin(), roots_.manifests.end());
        content_roots::tidy(live);
        roots_ = {};
        store_.collect(std::move(live), alive_.guard([this](auto report, const storage_error& error) {
            if (error.code && store_.works()) return give_up();
            now_ = stage::idle;
            if (error.code) {
                sometimes(probe::store_failed_in_collection);
                return callbacks_.failed(error);
            }
            bytes_after_ = store_.status().bytes;
            callbacks_.collected(report);
        }));
    }

    /// Abandons the collection after a failed read, and schedules a retry. No chunk is removed until then.
    void give_up() {
        sometimes(probe::collection_given_up);
        not_before_ = rt_.now() + options_.retry_after;
        hurried_ = true;  // the store need not grow before the next attempt
        roots_ = {};
        lost_ = {};
        now_ = stage::idle;
    }

    Member& member_;
    Runtime& rt_;
    Exchange& exchange_;
    Store& store_;
    collection_options options_;
    collection_callbacks callbacks_;
    struct lost {
        std::vector<content_hash> manifests;
        std::vector<content::chunk_ref> pieces;
        std::vector<content::chunk_ref> chunks;
    };
    stage now_ = stage::idle;
    content_roots roots_;
    lost lost_;  ///< needed chunks that were lost to damage
    std::set<typename Exchange::id> mending_;
    log_index log_end_;
    std::uint64_t bytes_after_ = 0;  ///< size of the store, when the last collection ended
    time_point not_before_{};
    std::optional<time_point> first_turn_;
    bool hurried_ = false;
    lifetime alive_;
};

}  // namespace lockstep
