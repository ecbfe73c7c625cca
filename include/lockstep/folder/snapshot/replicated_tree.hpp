// The committed tree (the cluster's files and directories) and the files' contents. Applies commands, and tells the
// snapshot_keeper which contents are needed.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/snapshot/snapshot_keeper.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/snapshot/applied_state.hpp>
#include <lockstep/folder/snapshot/local_copies.hpp>
#include <lockstep/folder/snapshot/tree_history.hpp>
#include <lockstep/folder/snapshot/tree_snapshots.hpp>
#include <lockstep/folder/snapshot/tree_spares.hpp>
#include <lockstep/folder/transfer/blocked_leader.hpp>
#include <lockstep/folder/transfer/committed_contents.hpp>
#include <lockstep/folder/transfer/content_audit.hpp>
#include <lockstep/folder/transfer/newer_entries.hpp>
#include <lockstep/folder/transfer/payload_gate.hpp>
#include <lockstep/folder/transfer/rules_fetch.hpp>
#include <lockstep/folder/transfer/tree_roots.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct replicated_tree_options : snapshot_keeper_options {
    std::size_t cache_bytes = 64 << 20;
    lockstep::history::options history;
    std::string root;  ///< the replicated directory
    lockstep::spares::settings spares;
    folder::tree_part part;  ///< large contents outside of it are neither fetched nor kept
};

struct applied_command {
    folder::outcome outcome;
    std::vector<entry_id> shown;  ///< like `outcome.touched`, for the shown tree
};

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem>
class replicated_tree {
    using applied_type = applied_state<Member, Runtime>;
    using snapshots_type =
        tree_snapshots<Member, applied_type, Runtime, FileSystem, exchange_of<Member, Runtime, FileSystem>>;
    using keeper_type = snapshot_keeper<Member, Runtime, FileSystem, snapshots_type>;

public:
    using exchange_type = typename keeper_type::exchange_type;
    using gate_type = payload_gate<exchange_type>;

    struct callbacks_type {
        /// Returns the replicated directory. Not called before open().
        unique_function<sync::root_location()> root;
        /// Adds the contents of this node's pending edits, so that garbage collection keeps them.
        unique_function<void(content_roots&)> add_roots;
        /// Another member's snapshot has replaced the committed tree. `changed` lists the affected files and
        /// directories of the shown tree.
        unique_function<void(std::vector<entry_id> changed, log_position)> installed;
        /// Called when damaged chunks were found. It is not known which files they belong to.
        unique_function<void()> damaged;
        tree_history_callbacks history;
        /// Whether the directory may have a file at this path that the node has not read yet.
        unique_function<bool(const std::string&)> may_have_unread;
    };

    replicated_tree(Member& member, Runtime& rt, FileSystem& fs, const replicated_tree_options& options,
                    lockstep::spares::directory& mirror, callbacks_type callbacks)
        : member_(member), rt_(rt), options_(options), callbacks_(std::move(callbacks)),
          state_(member, rt, options.part),
          keeper_(member, state_, rt, fs, options,
                  {options.cuts, options.piece_bytes, [this] { return callbacks_.root(); },
                   [this](const tree_snapshot* coming, unique_function<void()> done) {
                       coming ? history_.prepare_for(*coming, std::move(done)) : history_.save(std::move(done));
                   },
                   [this](unique_function<void()> done) { history().recording().complete_save(std::move(done)); },
                   options.part},
                  callbacks_for_keeper()),
          gate_(
              exchange(), [this](raft::message m) { member_.step(std::move(m)); }, options.part),
          copies_(rt, fs, exchange(), {options.cuts, options.piece_bytes, [this] { return callbacks_.root(); }}),
          blocked_leader_(member, exchange()), audit_(member, exchange()),
          contents_(member, state_, exchange(), options.cache_bytes),
          spares_(member, state_, rt, fs, keeper_, mirror, options.spares),
          history_(member, state_, rt, fs, keeper_, spares(), options.history, options.root,
                   std::move(callbacks_.history)) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_log<Member>);
    }
    replicated_tree(const replicated_tree&) = delete;
    replicated_tree& operator=(const replicated_tree&) = delete;

    /// See snapshot_keeper::open().
    void open(const snapshot_record& snapshot, snapshot_record_writer write, unique_function<void()> opened) {
        keeper_.open(snapshot, std::move(write), [this, then = std::move(opened)]() mutable {
            spares_.open(callbacks_.root());
            history().start(member_.log().last_index(), std::move(then));
        });
    }
    /// See tree_spares::recall().
    void recall(cluster_id cluster, unique_function<void(log_position)> done) {
        spares_.recall(cluster, std::move(done));
    }

    void keep_no_state() { keeper_.keep_no_state(); }
    void close() {
        alive_.end();
        copies_.close();
        spares().close();
        history_.close();
        keeper_.close();
    }

    // --- the tree ----------------------------------------------------------------------------------------------------

    const folder::tree& committed() const noexcept { return state_.committed(); }
    /// What the directory should have: committed(), or on a reader with a part, that part of it.
    const folder::tree& shown() const noexcept { return state_.shown(); }
    const folder::tree_part& part() const noexcept { return state_.part(); }
    log_index applied_index() const noexcept { return state_.applied().index; }
    log_index newest_snapshot() const noexcept { return state_.newest_snapshot().at.index; }

    /// Call for each committed log entry, in order, with the size of its data. If the entry holds a command, call
    /// apply() next.
    void advance(log_position at, std::size_t bytes) {
        history().recording().advance(at.index);
        state_.advance(at);
        keeper_.applied(at.index, bytes);
    }
    applied_command apply(log_index index, const folder::command& command) {
        const bool brings_content = !command.content.empty() && part().contains(command.path);
        const std::uint64_t offered = shown().bytes() + (brings_content ? command.size : 0);
        folder::outcome outcome = state_.apply(index, command, former_);
        if (!outcome.touched.empty()) {
            history().recording().applied(command, outcome, former_);
            history_.keep_late_content(command);
        }
        std::vector<entry_id> changed = state_.show(outcome.touched, former_);
        if (!changed.empty()) spares_.changed(changed, former_);
        keeper_.released(offered - std::min(offered, shown().bytes()));
        if (command.chunked) exchange().applied(command.content);
        else if (!command.content.empty()) contents_.put(index, command.content);
        return {std::move(outcome), std::move(changed)};
    }
    /// Reads the file content that the log entry at `index` carried. `done` gets nullopt if it cannot be read now.
    void read(log_index index, const content::chunk_ref& content,
              unique_function<void(std::optional<shared_bytes>)> done) {
        contents_.read(index, content, std::move(done));
    }
    /// Call with the first index whose changes are not all on the disk. Frees the cached contents before it.
    void written_before(std::optional<log_index> index) {
        contents_.written_before(index.value_or(state_.applied().index + 1));
    }
    void fetch(const raft::install_request& wanted) { keeper_.fetch(wanted); }
    /// Whether this node has had every content of the tree at `index` or later. If not, starts to check and to fetch.
    /// Precondition: `index` is applied.
    bool audit(log_index index) {
        if (failed_reads_ != spares().failed_reads()) audit_.doubt();
        failed_reads_ = spares().failed_reads();
        if (!audit_.has_passed(index) && !audit_.under_way())
            audit_.begin(state_.applied().index, shown(), state_.newest_snapshot().tree, rt_.now());
        return spares().may_lose_member() && audit_.has_passed(index);
    }

    // --- messages of other members -----------------------------------------------------------------------------------

    /// Passes a message to the consensus core once the chunks that it references are in the local store.
    void pass(raft::message m) {
        if (const auto newer = newer_entry_in(m))
            return member_.life().fail(unreadable_entry_text(*newer, make_error_code(errc::newer_format)),
                                       errc::newer_format);
        if (const auto* append = std::get_if<raft::append_request>(&m.body)) copies_.look_for(*append, committed());
        spares_.expect(m);
        gate_.pass(std::move(m));
    }
    void handle(node_id from, const chunk_query& q) {
        keeper_.snapshots().logged().keep_asked_for(q.chunks, [this, from, q] { keeper_.handle(from, q); });
    }
    void handle(node_id from, const purged_query& q) { history_.handle(from, q); }
    void handle(node_id from, const purged_report& r) { history().purging().purged(from, r.purged, r.left); }
    void handle(node_id from, const spares_query& q) { spares_.handle(from, q); }
    void handle(node_id from, const spares_report& r) { spares_.service().peer_synced(from, {r.up_to, r.lacking}); }
    void handle(node_id from, const chunk_answer& a) { keeper_.handle(from, a); }
    void handle(node_id from, const holdings_query& q) { history_.handle(from, q); }
    void handle(node_id from, const holdings_answer& a) { history().peer_holds(from, a); }
    void handle(node_id from, const prepare_query& q) {
        const std::string& path = q.file.path;
        if (!folder::valid_path(path) || !callbacks_.may_have_unread(path) || committed().resolve(path))
            return exchange().handle(from, q);
        if (!q.is_ahead()) copies_.look_for(q.file, q.manifest, [this, from, q] { exchange().handle(from, q); });
    }
    void handle(node_id from, const prepare_answer& a) { exchange().handle(from, a); }
    void handle(node_id from, const snapshot_query& q) { keeper_.handle(from, q); }
    void handle(node_id from, const snapshot_answer& a) { keeper_.handle(from, a); }

    // --- time -------------------------------------------------------------------------------------------------------

    /// Drives chunk transfers. Call from the member's `turn` callback, even before the cluster has formed.
    void turn_exchange() { exchange().turn(); }
    /// See tree_history::turn().
    void turn_history(bool is_directory_full) { history_.turn(is_directory_full); }
    /// Drives snapshots and garbage collection. Call from the member's `turn` callback once the consensus core runs.
    void turn(time_point now) {
        if (exchange().is_full() && member_.is_leader() && yield_again_at_ <= now) {
            // A large file is committed only after the leader has stored its chunks. A leader with a full disk would
            // block all large files, so it steps down.
            yield_again_at_ = now + yield_pause;
            member_.yield_leadership();
        }
        const bool has_lost_chunks = spares_.turn();
        if (has_lost_chunks) callbacks_.damaged();
        if (spares_.allows_thin_files()) blocked_leader_.doubt();
        blocked_leader_.turn(now);
        audit_.turn(now);
        if (!part().is_whole()) rules_.turn(committed());
        const std::uint64_t unpacked = std::min(shown().bytes(), spares().unpacked_bytes());
        keeper_.collector().unused().set_thin(unpacked);
        const std::uint64_t listed = committed().size() * entry_bytes;
        keeper_.turn(shown().bytes() - unpacked + bytes_outside() + listed + history().chunk_bytes());
    }

    // --- status ------------------------------------------------------------------------------------------------------

    bool is_full() const noexcept { return exchange().is_full(); }
    error_code why_full() const noexcept { return exchange().why_full(); }
    /// Why the chunk store accepts no contents, for messages. Precondition: is_full().
    std::string explain_full() const { return "the disk of " + options_.directory + ": " + why_full().message(); }
    bool is_catching_up() const noexcept { return keeper_.is_catching_up(); }
    /// The snapshot that it catches up with. Parts that have not arrived are empty.
    tree_snapshot coming_snapshot() const { return keeper_.fetching(); }
    auto count() const noexcept { return keeper_.count(); }

    auto& exchange(this auto& self) noexcept { return self.keeper_.exchange(); }
    const auto& chunks() const noexcept { return keeper_.chunks(); }
    auto& history(this auto& self) noexcept { return self.history_.service(); }
    lockstep::spares::service& spares() const noexcept { return spares_.service(); }
    const gate_type& gate() const noexcept { return gate_; }
    const content_cache& cache() const noexcept { return contents_.cache(); }
    void check_invariants() const {
        state_.check_invariants();
        keeper_.check_invariants();
        history().check_invariants();
        spares().check_invariants();
        gate_.check_invariants();
        cache().check_invariants();
    }

private:
    snapshot_keeper_callbacks callbacks_for_keeper() {
        snapshot_keeper_callbacks callbacks;
        callbacks.install = [this](log_position at) { install(at); };
        callbacks.room_changed = [this](bool has_room) { room_changed(has_room); };
        callbacks.add_roots = [this](content_roots& roots) { add_roots(roots); };
        callbacks.logged_manifest = [this](const raft::entry& e) { return logged_manifest_in(part(), e); };
        callbacks.damaged = [this] { damaged(); };
        if (options_.history.enabled)
            callbacks.choose_old = [this](auto needed, auto done) {
                history().retaining().choose(std::move(needed), std::move(done));
            };
        return callbacks;
    }

    /// Replaces the committed tree with the fetched snapshot, unless the node has meanwhile caught up through the log.
    void install(log_position at) {
        history::recorder& records = history().recording();
        if (at.index <= state_.applied().index) {
            if (records.is_open()) records.save([] {});
            return keeper_.overtaken(at);
        }
        records.installing(at.index, state_.newest_snapshot().tree);
        folder::tree next = folder::part_of(part(), state_.newest_snapshot().tree);
        spares_.installing(next);
        std::vector<entry_id> changed = state_.install_newest(std::move(next));
        keeper_.installed(state_.newest_snapshot());
        sometimes(probe::snapshot_installed_while_append_waits, gate_.waiting() != 0);
        gate_.covered(at.index);
        callbacks_.installed(std::move(changed), at);
    }

    void add_roots(content_roots& roots) {
        roots.serves_past = member_.kind() != member_kind::reader;
        add_current(roots, committed(), part());
        add_saved(roots, state_.newest_snapshot().tree, part());
        add_past(roots, keeper_.saving().tree, part());
        add_current(roots, keeper_.fetching().tree, part());
        rules_.add_roots(roots.manifests);
        gate_.add_roots(roots.manifests);
        callbacks_.add_roots(roots);
    }

    /// An upper bound for the contents outside the part. The store has only those that came in the log.
    std::uint64_t bytes_outside() const noexcept {
        constexpr std::uint64_t inline_bytes_max = 256 << 10;
        return std::min(committed().bytes() - shown().bytes(),
                        (committed().files() - shown().files()) * inline_bytes_max);
    }

    void damaged() {
        blocked_leader_.doubt();
        audit_.doubt();
        spares().doubt_packs();
        rt_.post(alive_.guard([this] { callbacks_.damaged(); }));
    }
    void room_changed(bool has_room) {
        if (has_room)
            member_.observe(report::level::info,
                            options_.directory + " is writable again: replication of large files resumes");
        else
            member_.observe(report::level::error,
                            explain_full() + ": replication of large files is paused, and resumes once this is fixed");
    }

    static constexpr duration yield_pause = std::chrono::seconds(30);
    /// Estimated bytes of the chunk store for each entry of the tree, besides the entry's content.
    static constexpr std::uint64_t entry_bytes = 256;

    Member& member_;
    Runtime& rt_;
    const replicated_tree_options options_;
    callbacks_type callbacks_;
    applied_type state_;
    keeper_type keeper_;
    gate_type gate_;
    local_copies<Runtime, FileSystem, exchange_type> copies_;
    blocked_leader<Member, exchange_type> blocked_leader_;
    content_audit<Member, exchange_type> audit_;
    committed_contents<Member, applied_type, exchange_type> contents_;
    tree_spares<Member, applied_type, Runtime, FileSystem, keeper_type> spares_;
    tree_history<Member, applied_type, Runtime, FileSystem, keeper_type> history_;
    detail::rules_fetch<exchange_type> rules_{exchange()};
    std::vector<folder::entry> former_;  ///< scratch for apply()
    std::uint64_t failed_reads_ = 0;     ///< of the spares, at the last audit()
    time_point yield_again_at_{};
    lifetime alive_;
};

}  // namespace lockstep
