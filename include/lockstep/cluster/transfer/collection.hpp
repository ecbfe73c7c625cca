// Garbage collection of the chunk store. A chunk is kept if the committed tree, a snapshot, a local log entry, a
// pending proposal or a transfer needs it. Finding these chunks takes a while, so the store also keeps every chunk that
// is stored or looked up meanwhile.
//
// A needed chunk that is missing was lost to damage, and is fetched from other members. While a needed chunk list is
// missing, nothing is removed, because the chunks that it references are unknown. A full disk is the exception.
//
// The history then chooses old contents to keep as well. These are never fetched, and a missing one stops nothing.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/slices.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/content_roots.hpp>
#include <lockstep/cluster/transfer/unused_chunks.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/content/plain_files.hpp>
#include <lockstep/raft/entry.hpp>
#include <lockstep/storage/chunk_store_types.hpp>

#include <algorithm>
#include <iterator>
#include <map>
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
    /// The size of the chunks that may remain of removed and replaced files; see unused_chunks.hpp.
    std::uint64_t unused_bytes_max = 192 << 20;
};

/// Returns the manifest that a log entry references, if any. After an error, no chunk is removed.
using manifest_finder = unique_function<result<std::optional<content_hash>>(const raft::entry&)>;

struct collection_callbacks {
    unique_function<void(content_roots&)> add_roots;  ///< adds the contents to keep, besides those in the log
    unique_function<void(const storage::collection_report&)> collected;
    /// A write failed, leaving durability unknown: the node must stop.
    unique_function<void(const storage_error&)> failed;
    /// Optional. Many chunks are kept only for the snapshot and for the log up to this index. Compact the log, and then
    /// call log_was_cut().
    unique_function<void(log_index)> cut_log{};
    manifest_finder logged_manifest{};  ///< if empty, the log references no chunks and is not read
    /// Optional. Gets the sorted chunks that are needed now. Answers with the sorted ones to keep besides, or with
    /// nothing if the collection must wait.
    unique_function<void(std::vector<content_hash>, unique_function<void(std::optional<std::vector<content_hash>>)>)>
        choose_old{};
};

/// `Member` is a lockstep::member, `Exchange` a content_exchange and `Store` its chunk store. Runs on the event loop.
template <class Member, runtime Runtime, class Exchange, class Store>
class collection {
public:
    collection(Member& member, Runtime& rt, Exchange& exchange, Store& store, collection_options options,
               collection_callbacks callbacks)
        : member_(member), rt_(rt), exchange_(exchange), store_(store), options_(options),
          callbacks_(std::move(callbacks)), unused_(options.unused_bytes_max, options.hurry_pause) {
        static_assert(detail::offers_log<Member>);
    }
    collection(const collection&) = delete;
    collection& operator=(const collection&) = delete;

    /// Continues a collection, or begins one if one is due.
    void turn() {
        if (!first_turn_) hurry_if_space_is_low();
        if (now_ == stage::idle && is_due()) return seal_and_begin();
        if (now_ == stage::syncing_log &&
            member_.log().durable_index() >= std::min(log_end_, member_.log().last_index()))
            return read_log(member_.log().base_index() + 1);
    }
    /// Call when the disk is full or chunks are damaged. Requests a collection even if the store has not grown.
    void hurry() noexcept { hurried_ = true; }
    /// Call when the compaction has ended that `cut_log` requested. The next collection begins without a pause.
    void log_was_cut() noexcept { log_was_cut_ = true; }
    /// Requests a collection that leaves no garbage on the disk. `done` gets its report, or nothing if it failed.
    /// Precondition: no other call of it is pending.
    void scrub(unique_function<void(std::optional<storage::collection_report>)> done) { scrub_next_ = std::move(done); }
    /// Tell this object about the changes of the committed tree.
    unused_chunks& unused() noexcept { return unused_; }
    bool under_way() const noexcept { return now_ != stage::idle; }

    /// A node with a full disk accepts committed entries without their manifests, and has no room to fetch them. It
    /// must collect all the same. A majority has stored the chunks of those entries.
    bool lacks_room() const { return exchange_.is_disk_full() || unused_.is_disk_nearly_full(stored()); }

private:
    enum class stage : std::uint8_t {
        idle,
        syncing_log,  ///< waiting for pending log writes, since only durable log entries can be read back
        working
    };
    struct needed_piece {
        content::chunk_ref ref;
        bool for_past = false;
        content::pack_need need{};
    };
    static constexpr std::size_t manifests_at_once = 256;

    using pack_need = content::pack_need;
    content::plain_files* files() const noexcept { return exchange_.files(); }

    /// Content files that the tree does not need count like packs.
    storage::chunk_store_status stored() const {
        auto status = store_.status();
        if (files()) status.bytes += files()->old_bytes();
        return status;
    }

    bool is_due() const {
        if (!store_.works() || (files() && !files()->is_ready())) return false;
        if (scrub_next_ || has_much_unused()) return true;
        return rt_.now() >= not_before_ && (hurried_ || (has_grown() && !has_just_started()));
    }
    bool has_just_started() const { return rt_.now() < *first_turn_ + options_.first_after; }
    bool has_much_unused() const {
        if (log_was_cut_) return true;
        const auto status = stored();
        return unused_.is_collection_due(status, rt_.now()) && (!has_just_started() || unused_.is_disk_small(status));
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

    bool has_grown() const { return stored().bytes >= bytes_after_ + std::max(options_.grown_bytes, bytes_after_ / 4); }

    /// The store removes only sealed packs. So the open pack is sealed first, if it is large.
    void seal_and_begin() {
        const auto status = stored();
        if (scrub_next_) scrubbed_ = std::exchange(scrub_next_, {});
        else if (!unused_.is_worth_freeing(status.open_pack_bytes, status)) return begin();
        now_ = stage::working;
        store_.seal(alive_.guard([this](const storage_error& error) {
            now_ = stage::idle;
            if (error.code) return callbacks_.failed(error);
            begin();
        }));
    }

    /// Begins a collection. Until it ends, the store keeps every chunk that is stored or looked up.
    void begin() {
        if (!store_.begin_collection()) return;
        if (files()) files()->begin_collection();
        for_unused_ = has_much_unused();
        log_was_cut_ = false;
        unused_.collection_began(rt_.now());
        logged_at_.clear();
        if (std::exchange(hurried_, false)) not_before_ = rt_.now() + options_.hurry_pause;
        roots_ = {};
        stop_mending();
        callbacks_.add_roots(roots_);
        exchange_.begin_collection(roots_.manifests, roots_.chunks);
        log_end_ = member_.log().last_index();
        now_ = stage::syncing_log;
        sometimes(probe::collection_waited_for_disk, member_.log().durable_index() < log_end_);
        turn();
    }

    void read_log(log_index from) {
        now_ = stage::working;
        if (!callbacks_.logged_manifest) return end_log();
        from = std::max(from, member_.log().base_index() + 1);
        if (from > member_.log().durable_index()) return end_log();
        member_.log().read(from, member_.log().durable_index(), options_.piece_bytes,
                           alive_.guard([this, from](std::vector<raft::entry> entries) {
                               if (entries.empty() && from > member_.log().base_index()) return give_up();
                               for (const auto& e : entries) {
                                   const auto manifest = callbacks_.logged_manifest(e);
                                   if (!manifest) return give_up();
                                   if (*manifest) add_logged(**manifest, e.index);
                               }
                               read_log(entries.empty() ? from : entries.back().index + 1);
                           }));
    }

    void add_logged(const content_hash& manifest, log_index index) {
        if (index > roots_.applied) return roots_.manifests.push_back(manifest);
        roots_.past_manifests.push_back(manifest);
        logged_at_[manifest] = index;
    }
    bool is_past(const content_hash& manifest) const {
        return std::ranges::binary_search(roots_.past_manifests, manifest);
    }
    bool is_missed(bool for_past) const noexcept { return !for_past || roots_.serves_past; }

    /// Adds the roots again after reading the log. A concurrent compaction may have dropped log entries before they
    /// were read. If their contents are still needed, the committed tree or a snapshot references them by now.
    void end_log() {
        callbacks_.add_roots(roots_);
        auto job = [roots = std::move(roots_)]() mutable {
            roots.complete();
            content_roots::merge(roots.past_manifests, roots.manifests);
            return std::move(roots);
        };
        offload(rt_, lane::reads, std::move(job), alive_.guard([this](content_roots roots) {
            roots_ = std::move(roots);
            read_manifests(0);
        }));
    }

    void read_manifests(std::size_t at) {
        if (at == roots_.manifests.size()) return look_for_stored();
        const std::size_t end = std::min(at + manifests_at_once, roots_.manifests.size());
        std::vector<content_hash> some(roots_.manifests.begin() + static_cast<std::ptrdiff_t>(at),
                                       roots_.manifests.begin() + static_cast<std::ptrdiff_t>(end));
        exchange_.read_chunks(some, alive_.guard([this, some, end](std::vector<std::optional<shared_bytes>> read) {
            if (!are_read(some, read)) return give_up();
            std::vector<needed_piece> pieces;
            for (std::size_t i = 0; i < read.size(); ++i) {
                if (!read[i]) {
                    if (!exchange_.awaits(some[i]) && is_missed(is_past(some[i]))) lost_.manifests.push_back(some[i]);
                    continue;
                }
                const auto list = content::decode_manifest(read[i]->view());
                if (!list) continue;
                add_list(some[i], *list, pieces);
            }
            read_lists(std::move(pieces), end);
        }));
    }

    /// Marks the chunks that a manifest lists directly, or adds the pieces of its list that must be read.
    void add_list(const content_hash& manifest, const content::manifest& list, std::vector<needed_piece>& pieces) {
        const pack_need need = files() ? files()->need_of(manifest, list.bytes) : pack_need::whole;
        if (list.level == 1) return needs(list.refs, is_past(manifest), need);
        if (need == pack_need::lists_only) return needs(list.refs, is_past(manifest), pack_need::whole);
        for (const auto& piece : list.refs) pieces.push_back({piece, is_past(manifest), need});
    }

    void read_lists(std::vector<needed_piece> pieces, std::size_t next_manifest) {
        std::vector<content_hash> names;
        for (const auto& piece : pieces) names.push_back(piece.ref.hash);
        sometimes(probe::collection_kept_list_in_pieces, !pieces.empty());
        roots_.chunks.append_range(names);
        exchange_.read_chunks(
            names, alive_.guard([this, names, pieces, next_manifest](std::vector<std::optional<shared_bytes>> read) {
                if (!are_read(names, read)) return give_up();
                for (std::size_t i = 0; i < read.size(); ++i) {
                    if (!read[i]) {
                        if (!exchange_.awaits(names[i]) && is_missed(pieces[i].for_past))
                            lost_.pieces.push_back(pieces[i].ref);
                        continue;
                    }
                    if (const auto refs = content::decode_piece(read[i]->view()))
                        needs(*refs, pieces[i].for_past, pieces[i].need);
                }
                read_manifests(next_manifest);
            }));
    }

    /// Marks these chunks as needed. A chunk that is neither stored nor being fetched counts as lost to damage.
    void needs(const std::vector<content::chunk_ref>& refs, bool for_past, pack_need need) {
        if (need == pack_need::lists_only) return;
        for (const auto& ref : refs) {
            if (need == pack_need::what_is_here && for_past && files()->covers(ref.hash)) continue;
            (for_past ? roots_.past_chunks : roots_.chunks).push_back(ref.hash);
            if (need == pack_need::whole && is_missed(for_past)) note_if_lost(ref);
        }
    }
    void note_if_lost(const content::chunk_ref& ref) {
        if (!store_.holds(ref.hash) && !exchange_.awaits(ref.hash)) lost_.chunks.push_back(ref);
    }

    void look_for_stored() {
        in_slices(
            0, roots_.stored.size(), [this](auto next) { rt_.post(alive_.guard(std::move(next))); },
            [this](std::size_t i) { note_if_lost(roots_.stored[i]); }, [this] { choose_old(); });
    }

    /// Requests all lost chunks from other members. The requests protect the chunks that they fetch, and stay open
    /// until the next collection.
    void mend() {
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

    /// Requests a compaction if many chunks are kept only for the past. It does so, too, if a manifest of the past is
    /// missing. The other members may have removed that manifest, and it would prevent all collections.
    void weigh_past() {
        std::uint64_t bytes = 0;
        for (const auto& name : roots_.past_chunks)
            bytes += std::max(store_.bytes_of(name), files() ? files()->bytes_of(name) : 0);
        const bool hinders =
            for_unused_ && std::ranges::any_of(lost_.manifests, [this](const auto& name) { return is_past(name); });
        if (!callbacks_.cut_log || !(hinders || unused_.is_worth_freeing(bytes, stored()))) return;
        log_index last;
        for (const auto& [manifest, index] : logged_at_)
            if (is_past(manifest)) last = std::max(last, index);
        callbacks_.cut_log(last);
    }

    void choose_old() {
        using sorted_roots = std::pair<content_roots, std::vector<content_hash>>;  // and the hashes that are needed now
        auto job = [roots = std::move(roots_)]() mutable {
            content_roots::merge(roots.past_chunks, roots.chunks);
            std::vector<content_hash> needed;
            needed.reserve(roots.chunks.size() + roots.manifests.size());
            std::ranges::set_difference(roots.chunks, roots.past_chunks, std::back_inserter(needed));
            std::ranges::set_difference(roots.manifests, roots.past_manifests, std::back_inserter(needed));
            content_roots::tidy(needed);
            return sorted_roots(std::move(roots), std::move(needed));
        };
        offload(rt_, lane::reads, std::move(job), alive_.guard([this](sorted_roots sorted) {
            roots_ = std::move(sorted.first);
            if (!callbacks_.choose_old) return collect({});
            callbacks_.choose_old(std::move(sorted.second),
                                  alive_.guard([this](const auto& old) { old ? collect(*old) : give_up(); }));
        }));
    }

    void collect(const std::vector<content_hash>& old) {
        std::erase_if(roots_.past_chunks, [&](const auto& name) { return std::ranges::binary_search(old, name); });
        weigh_past();
        logged_at_.clear();
        mend();
        const bool knows_all = lost_.manifests.empty() && lost_.pieces.empty();
        lost_ = {};
        if (!knows_all && !lacks_room()) return give_up();
        auto live = std::move(roots_.chunks);
        live.append_range(roots_.manifests);
        live.append_range(old);
        content_roots::tidy(live);
        roots_ = {};
        auto ended = alive_.guard([this, kept = files() && files()->collects() ? std::optional(live) : std::nullopt](
                                      storage::collection_report report, const storage_error& error) mutable {
            if (error.code && store_.works()) return give_up();
            if (error.code) {
                now_ = stage::idle;
                sometimes(probe::store_failed_in_collection);
                return callbacks_.failed(error);
            }
            if (!kept) return end(report);
            files()->collect(std::move(*kept), bool(scrubbed_), alive_.guard([this, report](bool left_garbage) mutable {
                report.left_garbage = report.left_garbage || left_garbage;
                end(report);
            }));
        });
        store_.collect(std::move(live), std::move(ended),
                       scrubbed_ ? storage::collecting::everything : storage::collecting::what_pays);
    }

    void end(const storage::collection_report& report) {
        now_ = stage::idle;
        bytes_after_ = stored().bytes;
        callbacks_.collected(report);
        if (const auto done = std::exchange(scrubbed_, {})) done(report);
    }

    /// Abandons the collection after a failed read, and schedules a retry. No chunk is removed until then.
    void give_up() {
        sometimes(probe::collection_given_up);
        store_.abandon_collection();
        not_before_ = rt_.now() + options_.retry_after;
        hurried_ = true;  // the store need not grow before the next attempt
        roots_ = {};
        lost_ = {};
        now_ = stage::idle;
        if (const auto done = std::exchange(scrubbed_, {})) done(std::nullopt);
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

    unused_chunks unused_;
    unique_function<void(std::optional<storage::collection_report>)> scrub_next_;  ///< of a scrub() that has not begun
    unique_function<void(std::optional<storage::collection_report>)> scrubbed_;    ///< of the running one
    std::map<content_hash, log_index> logged_at_;  ///< for each manifest, the last applied entry that references it
    stage now_ = stage::idle;
    content_roots roots_;
    lost lost_;  ///< needed chunks that were lost to damage
    std::set<typename Exchange::id> mending_;
    log_index log_end_;
    std::uint64_t bytes_after_ = 0;  ///< size of the store, when the last collection ended
    time_point not_before_{};
    std::optional<time_point> first_turn_;
    bool hurried_ = false;
    bool log_was_cut_ = false;
    bool for_unused_ = false;  ///< the running collection began because many chunks seemed unused
    lifetime alive_;
};

}  // namespace lockstep
