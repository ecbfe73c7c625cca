// The chunk store of a node, and the life of the snapshots in it: load one at the start, save one to cut the log, serve
// it to other members, fetch theirs, and remove old ones. A folder and a user's machine differ only in `Snapshots`.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/member/start/member_recovery.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/cluster/snapshot/catch_up.hpp>
#include <lockstep/cluster/snapshot/compaction.hpp>
#include <lockstep/cluster/snapshot/kept_snapshot.hpp>
#include <lockstep/cluster/transfer/collection.hpp>
#include <lockstep/cluster/transfer/content_exchange.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/storage/chunk_store.hpp>

#include <algorithm>
#include <string>
#include <utility>

namespace lockstep {

struct snapshot_keeper_options {
    std::string directory;  ///< the state directory, which holds the chunk store
    storage::chunk_store_options store;
    content::chunking cuts;
    std::size_t piece_bytes = 4 << 20;
    content::pull_options pulls;
    compaction_options compaction;
    collection_options collection;
};

struct snapshot_keeper_callbacks {
    /// The newest snapshot is another member's. Replace the applied state, and call installed() or overtaken().
    unique_function<void(log_position)> install;
    unique_function<void(bool has_room)> room_changed;
    // The rest is optional, and for a state that references contents.
    unique_function<void(content_roots&)> add_roots;
    manifest_finder logged_manifest;
    unique_function<void()> damaged;  ///< damaged chunks were found
    decltype(collection_callbacks::choose_old) choose_old;
};

template <class Member, runtime Runtime, file_system FileSystem>
using exchange_of = content_exchange<Member, Runtime, FileSystem, storage::chunk_store<Runtime, FileSystem>>;

/// `Member` is a lockstep::member. `Snapshots` turns the applied state, a kept_snapshot, into chunks and back:
///
///     log_bytes_due(log_bytes_max)   the size of the log at which to save
///     save(snapshot&, done(text))    stores the applied state; the text is empty, or says why that failed
///     load(snapshot, done(snapshot, storage_error))   decodes stored chunks. Only `corrupt` may pass by itself
///     gather(snapshot, done(missing_contents))        stores the referenced contents that this node has elsewhere
///     add_roots(chunks)              the chunks of a running save()
///
/// Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem, class Snapshots>
class snapshot_keeper {
    using state_type = typename Snapshots::state_type;
    using snapshot_type = typename Snapshots::snapshot_type;

public:
    using store_type = storage::chunk_store<Runtime, FileSystem>;
    using exchange_type = exchange_of<Member, Runtime, FileSystem>;
    /// Gets a text that names the snapshot.
    using damage_handler = unique_function<void(std::string)>;

    snapshot_keeper(Member& member, state_type& state, Runtime& rt, FileSystem& fs,
                    const snapshot_keeper_options& options, typename Snapshots::options_type for_snapshots,
                    snapshot_keeper_callbacks callbacks)
        : member_(member), state_(state), directory_(options.directory), callbacks_(std::move(callbacks)),
          store_(rt, fs, options.directory, options.store),
          exchange_(member, rt, fs, store_, callbacks_for_exchange(), options.pulls),
          snapshots_(member, state, rt, fs, exchange_, std::move(for_snapshots)),
          compaction_(member, state, rt, snapshots_, options.compaction),
          catch_up_(member, state, rt, exchange_, snapshots_, std::move(callbacks_.install)),
          collection_(member, rt, exchange_, store_, options.collection, callbacks_for_collection()) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_log<Member> &&
                      detail::offers_peers<Member>);
    }
    snapshot_keeper(const snapshot_keeper&) = delete;
    snapshot_keeper& operator=(const snapshot_keeper&) = delete;

    /// Opens the chunk store and the Raft log, and loads the newest snapshot. If any of these steps fails, the node
    /// refuses to start. But if only chunks of the snapshot are damaged or missing, and there is an `unreadable`, that
    /// is called before `opened`. The state then begins with the snapshot's position, but without its content.
    void open(const snapshot_record& snapshot, snapshot_record_writer write, unique_function<void()> opened,
              damage_handler unreadable = {}) {
        unreadable_ = std::move(unreadable);
        auto log_opened = [this, snapshot, write = std::move(write), opened = std::move(opened)]() mutable {
            read_snapshot(snapshot, std::move(write), std::move(opened));
        };
        store_.open(alive_.guard([this, base = snapshot.log_base, log_opened = std::move(log_opened)](
                                     const storage::chunk_store_report& found, const storage_error& error) mutable {
            if (error.code)
                return member_.life().refuse_start(detail::unreadable_state(
                    error.code, "the chunk store cannot be opened: " + storage_error_text(error)));
            for (const auto& text : found.damage) member_.observe(report::level::warning, text);
            if (found.damaged != 0) damaged();
            member_.open_log(base, std::move(log_opened));
        }));
    }
    void close() {
        alive_.end();
        store_.close();
    }

    /// Call after an unreadable snapshot. Until installed(), nothing is saved. The rest of that snapshot stays while
    /// there is room, because the read error may pass, and no other member may have the state.
    void await_install() noexcept { awaits_install_ = true; }

    /// For a witness, before the first turn(). Its entries are blank, so the limit is about 32,000 of them.
    void keep_no_state() {
        constexpr std::uint64_t log_bytes_max = 1 << 20;
        store_.forgo_reserve();
        compaction_.limit_log(log_bytes_max);
        catch_up_.fetch_nothing();
    }

    /// Call for each applied log entry, in order, with the size of its data.
    void applied(log_index index, std::size_t bytes) { compaction_.applied(index, bytes); }
    /// Saves a snapshot, drops the log entries up to `index` even if they are in the tail, and calls `done`. A second
    /// call replaces `done`.
    void cut_log(log_index index, unique_function<void()> done) { compaction_.release(index, std::move(done)); }

    /// Saves a snapshot soon, even if no entry was applied since the newest.
    void save_again() noexcept { compaction_.doubt_newest(); }
    bool is_saving() const noexcept { return compaction_.under_way(); }

    void fetch(const raft::install_request& wanted) { catch_up_.begin(wanted); }
    /// Call when another member's snapshot has replaced the applied state.
    void installed(const snapshot_type& snapshot) {
        ++installs_;
        awaits_install_ = false;
        compaction_.installed(snapshot.at.index);
        member_.step(raft::input::snapshot_installed{snapshot.at, snapshot.configuration});
        collection_.unused().released(store_.bytes());  // any chunk may have belonged to the old state or the old log
    }
    /// Call instead if the node has meanwhile caught up through the log.
    void overtaken(log_position at) { member_.step(raft::input::snapshot_saved{at.index, {}}); }

    void handle(node_id from, const chunk_query& q) {
        const auto is_here = [this](const content::chunk_ref& c) { return exchange_.holds(c.hash); };
        if (member_.gives_snapshot_to(from) && !std::ranges::all_of(q.chunks, is_here))
            compaction_.newest_lacks_something();
        exchange_.handle(from, q);
    }
    void handle(node_id from, const chunk_answer& a) { exchange_.handle(from, a); }
    void handle(node_id from, const snapshot_query& q) {
        const snapshot_type& newest = state_.newest_snapshot();
        member_.send(from, snapshot_answer{q.at, q.at == newest.at ? newest.manifest : shared_bytes{}});
    }
    void handle(node_id from, const snapshot_answer& a) { catch_up_.handle(from, a); }

    /// Drives snapshots and garbage collection. Call from the member's `turn` callback once the consensus core runs.
    /// `needed_bytes` is an upper bound for the size of the applied state in the store.
    void turn(std::uint64_t needed_bytes) {
        catch_up_.turn();
        store_.tend_reserve(compaction_.log_bytes());
        exchange_.open_reserve(compaction_.is_releasing() || catch_up_.under_way());
        if (!awaits_install_) compaction_.turn();
        collection_.unused().set_needed(needed_bytes);
        if (!awaits_install_ || collection_.under_way() || collection_.lacks_room()) collection_.turn();
    }
    /// Call when contents of this size are no longer referenced.
    void released(std::uint64_t bytes) { collection_.unused().released(bytes); }

    /// Whether another member's snapshot is being installed. Meanwhile, this node cannot see whether its own commands
    /// were committed.
    bool is_catching_up() const noexcept { return catch_up_.under_way(); }
    const snapshot_type& saving() const noexcept { return compaction_.saving(); }
    snapshot_type fetching() const { return catch_up_.fetching(); }

    struct counters {
        std::uint64_t compactions = 0;  ///< times the log was compacted after a new snapshot
        std::uint64_t installs = 0;     ///< snapshots installed from other members
        std::uint64_t collections = 0;  ///< completed garbage collections of the chunk store
    };
    counters count() const noexcept { return {compaction_.count(), installs_, collections_}; }

    /// Size of the applied entries in the log.
    std::uint64_t log_bytes() const noexcept { return compaction_.log_bytes(); }
    bool is_cutting_log() const noexcept { return compaction_.is_releasing(); }

    auto& collector() noexcept { return collection_; }
    Snapshots& snapshots() noexcept { return snapshots_; }
    auto& exchange(this auto& self) noexcept { return self.exchange_; }
    const store_type& chunks() const noexcept { return store_; }
    void check_invariants() const {
        compaction_.check_invariants();
        exchange_.check_invariants();
        store_.check_invariants();
    }

private:
    exchange_callbacks callbacks_for_exchange() {
        exchange_callbacks callbacks;
        callbacks.failed = [this](const storage_error& error) { store_failed(error); };
        callbacks.damaged = [this] { damaged(); };
        callbacks.room = [this](bool has_room) { room_changed(has_room); };
        return callbacks;
    }

    collection_callbacks callbacks_for_collection() {
        collection_callbacks callbacks;
        callbacks.add_roots = [this](content_roots& roots) { add_roots(roots); };
        callbacks.collected = [this](const storage::collection_report& report) {
            ++collections_;
            if (report.chunks_damaged != 0) damaged();
        };
        callbacks.failed = [this](const storage_error& error) { store_failed(error); };
        if (!callbacks_.logged_manifest) return callbacks;
        callbacks.logged_manifest = std::move(callbacks_.logged_manifest);
        callbacks.choose_old = std::move(callbacks_.choose_old);
        callbacks.cut_log = [this](log_index index) { cut_log(index, [this] { collection_.log_was_cut(); }); };
        return callbacks;
    }

    void read_snapshot(const snapshot_record& record, snapshot_record_writer write, unique_function<void()> opened) {
        if (const log_index base = member_.log().base_index(); base > record.at.index)
            return member_.life().refuse_start(detail::unreadable_state(
                errc::corrupt, "the Raft log in " + directory_ + " begins after index " + std::to_string(base.value) +
                                   ", but the snapshot file there is missing or older than that"));
        const snapshot_type bare{.at = record.at, .manifest = {}, .configuration = record.configuration};
        if (record.manifest.empty()) {
            state_.begin(bare, std::move(write));
            return opened();
        }
        auto loaded = [this, bare, name = "the snapshot at index " + std::to_string(record.at.index.value),
                       write = std::move(write),
                       opened = std::move(opened)](snapshot_type snapshot, const storage_error& error) mutable {
            if (auto why = unusable_snapshot_text(name, error); !why.empty())
                return member_.life().refuse_start({error.code, std::move(why)});
            if (const error_code lack = exchange_.read_shortage(); error.code && lack)
                return member_.life().refuse_start({lack, name + " cannot be read: " + lack.message()});
            if (error.code) {
                std::string damage = name + " cannot be read from the chunk store in " + directory_;
                if (!unreadable_ || error.code != errc::corrupt)
                    return member_.life().refuse_start(detail::unreadable_state(errc::corrupt, damage));
                unreadable_(std::move(damage));
                snapshot = bare;
            }
            state_.begin(std::move(snapshot), std::move(write));
            opened();
        };
        snapshots_.load({.at = record.at, .manifest = record.manifest, .configuration = record.configuration},
                        alive_.guard(std::move(loaded)));
    }

    /// Adds all contents that the chunk store must keep, except those referenced by log entries.
    void add_roots(content_roots& roots) {
        roots.applied = state_.applied().index;
        roots.add_manifest(state_.newest_snapshot().manifest);
        roots.add_manifest(compaction_.saving().manifest);
        roots.add_manifest(catch_up_.fetching().manifest);
        snapshots_.add_roots(roots.chunks);
        if (callbacks_.add_roots) callbacks_.add_roots(roots);
    }

    void store_failed(const storage_error& error) {
        member_.life().fail("writing the chunk store failed, this node stops (" + error.detail + ": " +
                                error.code.message() + ")",
                            error.code);
    }
    /// Starts the repair of damaged chunks. The next collection fetches those still needed from other members.
    void damaged() {
        collection_.hurry();
        compaction_.doubt_newest();
        if (callbacks_.damaged) callbacks_.damaged();
    }
    void room_changed(bool has_room) {
        if (!has_room) {
            compaction_.hurry();  // lets garbage collection remove chunks that only old log entries reference
            collection_.hurry();
        }
        if (std::exchange(told_full_, !has_room) == has_room) callbacks_.room_changed(has_room);
    }

    Member& member_;
    state_type& state_;
    const std::string directory_;
    snapshot_keeper_callbacks callbacks_;
    store_type store_;
    exchange_type exchange_;
    Snapshots snapshots_;
    compaction<Member, state_type, Runtime, Snapshots> compaction_;
    catch_up<Member, state_type, Runtime, exchange_type, Snapshots> catch_up_;
    collection<Member, Runtime, exchange_type, store_type> collection_;
    std::uint64_t installs_ = 0;
    std::uint64_t collections_ = 0;
    damage_handler unreadable_;
    bool awaits_install_ = false;
    bool told_full_ = false;
    lifetime alive_;
};

}  // namespace lockstep
