// One node of a cluster that replicates a directory. Connects the node's parts, whose types the policies `P` select.
//
//   member ──► replicated_tree ──► folder_mirror ──► the disk
//   watcher ──► hints ──► folder_mirror ──► folder_session ──► member
#pragma once

#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/member/member.hpp>
#include <lockstep/folder/mirror/barrier/barriers.hpp>
#include <lockstep/folder/mirror/folder_mirror.hpp>
#include <lockstep/folder/node/locks/lock_calls.hpp>
#include <lockstep/folder/node/parts/aside_room.hpp>
#include <lockstep/folder/node/parts/cluster_contact.hpp>
#include <lockstep/folder/node/parts/folder_options.hpp>
#include <lockstep/folder/node/parts/folder_readiness.hpp>
#include <lockstep/folder/node/parts/folder_recovery.hpp>
#include <lockstep/folder/node/parts/folder_session.hpp>
#include <lockstep/folder/node/parts/folder_start.hpp>
#include <lockstep/folder/node/parts/folder_taking.hpp>
#include <lockstep/folder/node/parts/late_edit_guard.hpp>
#include <lockstep/folder/node/parts/log_pace.hpp>
#include <lockstep/folder/node/parts/spare_budget.hpp>
#include <lockstep/folder/node/parts/spared_directory.hpp>
#include <lockstep/folder/node/parts/top_keeper.hpp>
#include <lockstep/folder/node/report/folder_change_feed.hpp>
#include <lockstep/folder/node/report/folder_reporter.hpp>
#include <lockstep/folder/node/report/node_condition.hpp>
#include <lockstep/folder/node/report/path_explainer.hpp>
#include <lockstep/folder/node/report/purge_reach.hpp>
#include <lockstep/folder/node/report/status_parts.hpp>
#include <lockstep/folder/node/report/unsent_files.hpp>
#include <lockstep/folder/node/state/control_keeper.hpp>
#include <lockstep/folder/node/state/identity_renewal.hpp>
#include <lockstep/folder/node/state/state_directory.hpp>
#include <lockstep/folder/node/state/state_guard.hpp>
#include <lockstep/folder/snapshot/replicated_tree.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// Runs on the event loop of one runtime. All objects passed to the constructor by reference must outlive the node.
/// Destroying the node closes its descriptors, and is otherwise like a crash of the process: nothing durable is lost.
template <policies P>
class folder_node {
    using runtime_type = typename P::runtime;
    using file_system_type = typename P::file_system;
    using member_type = member<P>;
    using state_type = state_directory<file_system_type>;
    using keeper_type = control_keeper<runtime_type, file_system_type>;
    using tree_type = replicated_tree<member_type, runtime_type, file_system_type>;
    using mirror_type = folder_mirror<runtime_type, file_system_type, typename P::watcher,
                                      typename state_type::journal_type, typename tree_type::exchange_type>;
    using recovery_type = folder_recovery<member_type, runtime_type, file_system_type>;
    using condition_type = node_condition<member_type, tree_type, recovery_type, mirror_type>;

public:
    folder_node(node_options options, runtime_type& rt, file_system_type& fs, typename P::byte_streams& streams,
                typename P::kernel_events& kernel, typename P::observer& observer)
        : options_(std::move(options)), rt_(rt), fs_(fs), observer_(observer),
          member_(member_options_of(options_), rt, fs, streams, observer, callbacks_for_member()),
          tree_(member_, rt, fs, tree_options_of(options_), spared_, callbacks_for_tree()),
          watcher_(rt, fs, kernel, options_.watcher), session_(member_, rt, fs, tree_.committed(),
                                                               {.resend_after = options_.resend_after,
                                                                .resend_lost_after = options_.formation_interval,
                                                                .stamps = options_.history.enabled,
                                                                .hides_conflicts = options_.hide_conflicts}),
          recovery_(member_, rt, fs, options_.retry_after,
                    [this](sync::recovered_disk recovered) { start_mirror(std::move(recovered)); }),
          renewal_(member_, rt), start_(member_, tree_, rt, fs, streams, options_) {}
    folder_node(const folder_node&) = delete;
    folder_node& operator=(const folder_node&) = delete;
    ~folder_node() { stop(); }

    /// Opens the state directory, the Raft log and the listening port. Calls `started` once; after an error, nothing is
    /// left running. Replication starts automatically once the cluster has a leader.
    void start(unique_function<void(start_result)> started) {
        start_.identify(std::move(started), [this](const state_request& request) { open_state(request); });
    }
    /// Valid once the node has started.
    node_id id() const noexcept { return options_.id; }
    member_kind kind() const noexcept { return member_.kind(); }

    /// Stops the node. No callback follows. Durable state stays as it is.
    void stop() {
        if (member_.life().stopped()) return;
        keeper_.stop();
        harm_ = guard_.stop();
        if (!member_.life().failed() && harm_.empty() && !keeper_.is_repairing()) {
            renewal_.finish();
            tree_.history().recording().finish();
            if (directory_ && phase_ != folder_phase::recovering && !member_.disk().hangs()) {
                const auto* const seen =
                    replicates() && mirror_->has_seen_disk() ? &mirror_->tracker().local() : nullptr;
                directory_->note_stop(seen, /*has_read_all=*/seen && mirror_->has_seen_all(), rt_.random());
            }
        }
        alive_.end();
        barriers_.stop();
        locks_.stop();
        top_.stop();
        explainer_.stop();
        start_.stop();
        if (has_mirror()) mirror_->stop();
        watcher_.stop();
        member_.stop();
        member_.notes().finish(/*writes=*/harm_.empty() && !member_.disk().hangs());
        tree_.close();
        if (!harm_.empty() && !member_.life().failed()) observe(report::level::error, harm_);
    }

    /// Calls `done` once this node's edits are committed and on the disk of every reachable node. This covers all files
    /// that were closed before the call. If `timeout` expires first, the result says what the barrier still waited for.
    /// With `all_members` it also waits for unreachable nodes. Returns a number for give_up_barrier().
    /// With a path, only edits and troubles at, above or below it count. Precondition: folder::is_tree_path(edits.path).
    std::uint64_t barrier(duration timeout, unique_function<void(barrier_result)> done,
                          barrier_scope scope = barrier_scope::reachable_nodes, covered_edits edits = {}) {
        guard_.check_now();
        return barriers_.add(deadline_after(rt_.now(), timeout), std::move(done), scope, std::move(edits));
    }
    /// Cancels a barrier. `done` is not called, unless the barrier has just ended.
    void give_up_barrier(std::uint64_t number) { barriers_.give_up(number); }

    /// Calls `done` with the changes that have reached this disk since `cursor`, once there are any, or with `rescan`.
    /// The node tracks changes from the first call on. Returns a number for give_up_changes().
    std::uint64_t changes(std::uint64_t cursor, unique_function<void(folder_changes)> done) {
        if (!feed_) feed_ = std::make_unique<folder_change_feed>(tree_.shown(), rt_.random());
        member_.turn_soon();
        return feed_->queue().read(cursor, std::move(done));
    }
    void give_up_changes(std::uint64_t number) {
        if (feed_) feed_->queue().give_up(number);
    }

    lock_service& locks() noexcept { return locks_; }

    /// The past of the directory, as far as this node keeps it.
    lockstep::history::reader& history() noexcept { return tree_.history(); }

    /// Resolves files that are missing on this node without evidence that a user removed them. Depending on `choice`,
    /// removes them from the cluster or restores them here. Applies at and below `path`, or everywhere if `path` is
    /// empty. Returns the number of paths affected.
    std::size_t decide_removals(const std::string& path, removal_choice choice) {
        const std::size_t paths = replicates() ? mirror_->decide_removals(path, choice) : 0;
        if (paths != 0)
            observe(report::level::info,
                    "as requested, the held files" + (path.empty() ? "" : " at " + path) + " are " +
                        (choice == removal_choice::accept ? "removed from all nodes" : "restored on this node"));
        return paths;
    }

    /// Begins to remove the paths at and below `path` that an ignore rule matches from the cluster. This node keeps its
    /// files. A later barrier waits for the end. A path stays if this disk lacks it, or another node edits it meanwhile.
    /// Errors: not_found; unsupported on a reader or a witness; would_block until the node has scanned its directory.
    result<> untrack(const std::string& path) {
        if (kind() != member_kind::data) return make_error_code(errc::unsupported);
        if (!replicates()) return make_error_code(errc::would_block);
        return mirror_->untrack(path);
    }

    /// Stops withholding the paths at and below `path`, and returns their number. A later barrier waits until they are
    /// sent; a reader sets them aside. Errors: would_block until the node has scanned its directory.
    result<std::size_t> release(const std::string& path) {
        if (!replicates() || !mirror_->has_seen_disk()) return make_error_code(errc::would_block);
        return mirror_->ignore().release(path);
    }
    /// Call before you put another version of `.lockstepignore` in place. The node then withholds the files that only
    /// the present one ignores. Errors: as for release().
    result<> withhold() {
        if (!replicates() || !mirror_->has_seen_disk()) return make_error_code(errc::would_block);
        mirror_->ignore().withhold_on_next_change();
        return {};
    }

    /// Call before you write `path` with stand-ins. The node then sends its real rights, once. Without `rights`, it forgets
    /// them. Errors: would_block until the node replicates; already_exists if a directory would not change on this disk.
    result<> announce_rights(const std::string& path, std::optional<sync::rights_announcement> rights) {
        if (!replicates()) return make_error_code(errc::would_block);
        return mirror_->announce(path, std::move(rights)) ? result<>() : make_error_code(errc::already_exists);
    }

    /// Calls `done` with how `path` stands on this node, and why. `path` is relative to the replicated directory.
    void why(std::string path, unique_function<void(path_explanation)> done) {
        explainer_.explain(std::move(path), condition_, std::move(done));
    }

    /// Compares the files at or below `path` with their committed hashes, and repairs damage.
    /// Errors: not_found; would_block until the node replicates.
    result<std::shared_ptr<verification>> verify(const std::string& path) { return tree_.spares().verify(path); }

    /// Gives an invitation for one new node of a cluster with keys. With `replaces`, the newcomer takes the place of that
    /// member once it is in sync. The invitation ends after `invitation_lifetime`, or when this node stops.
    invite_result invite(node_id replaces = no_node, newcomer_role role = newcomer_role::member) {
        return member_.invite(replaces, options_.invitation_lifetime, role);
    }
    /// Removes a member, or hands leadership over. Calls `done` once that is committed or refused, or after `timeout`.
    /// Returns a number for give_up_change().
    std::uint64_t change_members(const member_change& change, duration timeout,
                                 unique_function<void(change_result)> done) {
        return member_.changes().change(change, timeout, std::move(done));
    }
    /// Stops asking for a change of members. One that has begun goes on.
    void give_up_change(std::uint64_t number) { member_.changes().give_up(number); }
    /// Call before stop(), so that the others need not wait for an election timeout if this node leads. First sends the
    /// last save of each file that is saved all the time, and withdraws the waiters for locks.
    void hand_over(unique_function<void()> done) {
        if (locks_.withdraw_waiters()) {
            rt_.schedule(rt_.now() + withdrawal_time,
                         alive_.guard([this, then = std::move(done)]() mutable { hand_over(std::move(then)); }));
            return;
        }
        if (!replicates() || !mirror_->paces_saves()) return member_.changes().hand_over(std::move(done));
        auto go_on = alive_.guard([this, once = std::make_shared<unique_function<void()>>(std::move(done))] {
            if (*once) member_.changes().hand_over(std::exchange(*once, {}));
        });
        rt_.schedule(rt_.now() + last_saves_max, go_on);
        mirror_->flush(go_on, {}, {"", /*searches=*/false});
    }

    /// Asks each peer up to which log index its directory is up to date. status() includes the latest answers.
    /// Call it about once a second, since the durations in the status are measured from these calls.
    void ask_peers() {
        if (!member_.core()) return;
        if (reporter_.ask_peers())
            for (const node_id peer : member_.members().peers()) barriers_.handle(peer, progress_query{});
        if (!reporter_.is_note_due()) return;
        const node_status own = status();
        reporter_.measure(own);
        reporter_.send_note(own);
    }

    node_status status() const {
        node_status s = reporter_.status();
        s.commit_durations = session_.commit_durations();
        fill_status(s, tree_);
        fill_status(s, watcher_.counters());
        barriers_.fill(s);
        start_.fill(s);
        if (has_mirror()) mirror_->fill(s);
        s.is_taking = directory_ && directory_->is_taking() && kind() != member_kind::witness;
        if (s.is_taking) s.warnings.push_back(detail::taking_text(replicates() ? mirror_->obstacle_to_taking() : ""));
        budget_.fill(s, tree_.spares().status());
        s.damaged = tree_.spares().damaged();
        s.unverified_bytes = tree_.spares().unverified_bytes();
        s.damages_found = tree_.spares().damage_found();
        reporter_.add_notes(s);
        return s;
    }

    /// The error that has stopped the node, if any. The observer has received the reason.
    /// After `rolled_back` or `no_content`, make a new node with the same options, and start it.
    error_code failure() const noexcept { return member_.life().failure(); }

    // For tests and the simulator's invariant checks.
    const folder::tree& committed() const noexcept { return tree_.committed(); }
    const folder::tree& shown() const noexcept { return tree_.shown(); }
    const raft::core* core() const noexcept { return member_.core(); }
    const mirror_type* sync() const noexcept { return mirror_.get(); }
    const auto& chunks() const noexcept { return tree_.chunks(); }
    const lockstep::spares::service& spares() const noexcept { return tree_.spares(); }
    bool failed() const noexcept { return member_.life().failed(); }
    /// Test hook: called after each log entry is applied, with the resulting committed tree.
    std::function<void(const raft::entry&, const folder::tree&)> on_applied;
    /// Test hook: called after another node's snapshot has replaced the committed tree.
    std::function<void(log_position, const folder::tree&)> on_installed;
    const auto& gate() const noexcept { return tree_.gate(); }
    const auto& exchange() const noexcept { return tree_.exchange(); }
    const content_cache& contents() const noexcept { return tree_.cache(); }
    const typename P::transport& transport() const noexcept { return member_.links().transport(); }
    /// Call only while no background job runs.
    void check_invariants() const {
        if (!core()) return;
        core()->check_invariants();
        member_.members().known().check_invariants();
        tree_.check_invariants();
    }

private:
    /// How long hand_over() waits for paced saves to be committed.
    static constexpr duration last_saves_max = std::chrono::seconds(5);
    /// How long hand_over() lets the withdrawal of waiters travel.
    static constexpr duration withdrawal_time = std::chrono::milliseconds(500);

    bool has_mirror() const noexcept { return phase_ == folder_phase::recovering || replicates(); }
    bool replicates() const noexcept { return phase_ == folder_phase::replicating; }
    folder::metadata_scope metadata() const { return {options_.owners, options_.xattrs, options_.id}; }
    void observe(report::level level, std::string text) { observer_.observe({level, std::move(text)}); }

    void name_unsent_files() {
        const sync::local_tree& local = replicates() ? mirror_->tracker().local() : recovery_.recorded();
        const auto* const undecided = replicates() ? &mirror_->tracker().proposals() : nullptr;
        for (std::string& line : describe_unsent_files(fs_, options_.directory, local, undecided))
            observe(report::level::warning, std::move(line));
    }

    // --- how the parts are connected ---------------------------------------------------------------------------------

    member_callbacks callbacks_for_member() {
        member_callbacks callbacks;
        callbacks.begun = [this] {
            if (member_.kind() == member_kind::witness) tree_.keep_no_state();
            if (!start_.refuses_files()) begin_session();
        };
        callbacks.is_full = [this] { return tree_.is_full(); };
        callbacks.apply = [this](const raft::entry& e) { return apply(e); };
        callbacks.check = [this](std::vector<shared_bytes>& commands) {
            for (std::string& text : late_edits_.check(commands, *core(), committed(), tree_.applied_index()))
                observe(report::level::warning, std::move(text));
        };
        callbacks.digest = [this] { return committed().digest(); };
        callbacks.install = [this](const raft::install_request& wanted) { tree_.fetch(wanted); };
        callbacks.message = [this](node_id from, envelope_body& body) {
            const auto pass_on = [&](const auto& message) { this->handle(from, message); };
            std::visit([&](const auto& received) { from_wire(received, pass_on); }, body);
        };
        callbacks.intercept = [this](raft::message m) { tree_.pass(std::move(m)); };
        callbacks.peer_up = [this](node_id peer) { tree_.exchange().reachable(peer); };
        callbacks.peer_down = [this](node_id peer) { tree_.exchange().unreachable(peer); };
        callbacks.peer_drained = [this](node_id peer) { tree_.exchange().drained(peer); };
        callbacks.peer_interrupted = [this](node_id peer) { tree_.exchange().interrupted(peer); };
        callbacks.leader_elected = [this] {
            sometimes(probe::election_while_change_undecided, has_mirror() && !mirror_->tracker().proposals().empty());
            reporter_.leader_elected();
            session_.leader_elected();
            barriers_.leader_elected();
            member_.turn_soon();
        };
        callbacks.proposals_lost = [this] { session_.lost(); };
        callbacks.turn = [this] { turn(); };
        callbacks.failed = [this] {
            stop();
            if (failure() == errc::removed && member_.kind() == member_kind::data && !member_.disk().hangs())
                name_unsent_files();
        };
        callbacks.session_of = [this](node_id peer) { return session_.newest_of(peer); };
        callbacks.readiness = [this](const readiness_query& query) {
            return readiness_.answer(query, condition_, tree_);
        };
        callbacks.cause_of_failure = [this] { return harm_; };
        return callbacks;
    }

    typename tree_type::callbacks_type callbacks_for_tree() {
        typename tree_type::callbacks_type callbacks;
        callbacks.root = [this] { return root_location(); };
        callbacks.add_roots = [this](content_roots& roots) {
            if (has_mirror()) mirror_->add_roots(roots.manifests, roots.chunks);
        };
        callbacks.installed = [this](const std::vector<entry_id>& changed, log_position at) { installed(changed, at); };
        callbacks.damaged = [this] {
            if (has_mirror()) mirror_->content_damaged();
        };
        callbacks.may_have_unread = [this](const auto& path) { return !replicates() || mirror_->may_be_unread(path); };
        callbacks.history.arrived = [this] { return condition_.arrived(); };
        callbacks.history.kept_files = [this] { return condition_.kept_files(); };
        callbacks.history.is_writing = [this](log_index index) { return is_writing_up_to(condition_, index); };
        callbacks.history.purge_obstacles = [this](log_index index) { return obstacles_to_purge(condition_, index); };
        callbacks.history.purged = [this] {
            if (replicates()) mirror_->purged();
        };
        return callbacks;
    }

    folder_mirror_callbacks callbacks_for_mirror() {
        folder_mirror_callbacks callbacks;
        callbacks.submit = [this](const folder::command& command) {
            reporter_.submitted(command);
            session_.submit(command);
        };
        callbacks.read_content = [this](log_index index, const content::chunk_ref& content, auto done) {
            tree_.read(index, content, std::move(done));
        };
        callbacks.read_chunked = [this](const content_hash& manifest, auto done) {
            tree_.exchange().read_whole(manifest, std::move(done));
        };
        callbacks.observe = [this](const report& r) { observer_.observe(r); };
        callbacks.fatal = [this](std::string why) { member_.life().fail(std::move(why)); };
        callbacks.needs_new_session = [this](std::string why) {
            member_.life().fail(std::move(why), errc::no_content);
        };
        callbacks.progress = [this] { member_.turn_soon(); };
        callbacks.thin = &tree_.spares();
        if (!tree_.part().is_whole()) callbacks.whole_tree = &committed();
        callbacks.rights = [this] {
            const bool has_old_peer = member_.members().has_peer_below(senders_log_format);
            return replicated_rights{metadata(), top_.holds_back(), has_old_peer};
        };
        callbacks.is_in_touch = [this] { return contact_.is_in_touch(); };
        callbacks.catch_up = [this](unique_function<void(bool)> done) {
            member_.read_barrier([done = std::move(done)](bool is_current, log_index) { done(is_current); });
        };
        callbacks.has_leader = [this] { return member_.leader() != no_node; };
        callbacks.store_ignore_rules = [this](std::string rules) {
            // The lane is that of the writes. Errors are ignored, since only the next start needs this file.
            auto write = [state = directory_, text = std::move(rules)] { return state->write_ignore_rules(text); };
            offload(rt_, lane::files, std::move(write), [](const result<>&) {});
        };
        taking_.add_to(callbacks);
        return callbacks;
    }

    typename keeper_type::callbacks_type callbacks_for_keeper() {
        typename keeper_type::callbacks_type callbacks;
        callbacks.emptied = [this](const std::vector<entry_id>& entries) { mirror_->hold_removals(entries); };
        callbacks.repaired = [this](const typename file_system_type::directory& marks, bool lacked_marker) {
            if constexpr (requires { watcher_.replace_marks(marks); }) watcher_.replace_marks(marks);
            tree_.spares().doubt_files();
            top_.store_again();
            if (!lacked_marker) return;
            observe(report::level::info, options_.directory + "/.lockstep was removed or replaced, and is made again");
            if (replicates()) mirror_->root_repaired();
        };
        return callbacks;
    }

    // --- starting ---------------------------------------------------------------------------------------------------

    void open_state(const state_request& request) {
        options_.id = request.id;
        barriers_.number_from(request.run);
        start_.open_state(request, [this](typename state_type::opened opened) { state_opened(std::move(opened)); });
    }

    void state_opened(typename state_type::opened opened) {
        LOCKSTEP_ASSERT(phase_ == folder_phase::starting && !directory_);
        directory_ = opened.state;
        mirror_options_.follows_cut = opened.disk.was_cut;
        tree_.spares().set_budget(budget_.open(directory_->identity().has_budget));
        recovery_.open(directory_, std::move(opened.disk));
        for (std::string& text : opened.warnings) observe(report::level::warning, std::move(text));
        member_start with = opened.start();
        with.see_logged = [this](log_index index, const shared_bytes& command) {
            session_.see_logged(command);
            recovery_.see_logged(index, command);
        };
        start_.open_tree(opened, std::move(with), [this](member_start ready) { join_cluster(std::move(ready)); });
    }

    void join_cluster(member_start with) {
        LOCKSTEP_ASSERT(phase_ == folder_phase::starting && directory_);
        reporter_.log_opened(root_location());
        recovery_.snapshot_loaded(committed());
        watcher_callbacks watch;
        watch.hints = alive_.guard([this](const std::vector<hint>& hints) {
            member_.stir();
            reporter_.hinted(hints);
            top_.hinted(hints);
            if (has_mirror()) mirror_->hinted(hints);
        });
        watch.problem = alive_.guard([this](std::string text) { observe(report::level::warning, std::move(text)); });
        if (auto watching = watcher_.start(directory_->marks(), std::move(watch)); !watching)
            return member_.life().refuse_start(
                {watching.error(), "cannot watch " + options_.directory + ": " + watching.error().message(),
                 start_option::watcher});
        if (options_.state_check_interval != duration::zero()) {
            keeper_.begin({fs_, directory_, root_location()});
            guard_.begin(directory_);
        }
        member_.start(std::move(with));
    }

    /// The marker has the disk id of the start. A member that lost its log has taken a new one since.
    sync::root_location root_location() const {
        return {options_.directory, sync::marker_text(directory_->identity().disk), options_.spares.thin_bytes_min};
    }

    /// Starts recovery. Called once the command that opens this run's session is committed and applied.
    void session_opened() {
        if (phase_ != folder_phase::starting) return;
        LOCKSTEP_ASSERT(directory_ && !mirror_);
        if (member_.kind() == member_kind::witness) return begin_work(folder_phase::witnessing);
        taking_.begin(directory_);
        mirror_ = std::make_unique<mirror_type>(rt_, fs_, watcher_, directory_->journal(), tree_.exchange(),
                                                root_location(), mirror_options_, shown(), callbacks_for_mirror());
        phase_ = folder_phase::recovering;
        begin_recovery();
    }

    void begin_session() {
        member_.read_barrier([this](bool has_caught_up, log_index) {
            if (!has_caught_up) return session_.put_off();
            recovery_.caught_up(committed());
            session_.begin();
        });
    }

    void begin_recovery() { recovery_.begin(shown(), root_location(), metadata()); }

    void begin_work(folder_phase phase) {
        phase_ = phase;
        reporter_.work_begun();
        renewal_.begin(directory_);
        guard_.check_now();  // recovery has replaced the journal, which the guard keeps open
        if (node_identity identity = member_.records().identity(); std::exchange(identity.unmatched, false))
            member_.write_identity(std::move(identity), [] {});
    }

    void start_mirror(sync::recovered_disk recovered) {
        LOCKSTEP_ASSERT(phase_ == folder_phase::recovering);
        begin_work(folder_phase::replicating);
        top_.start(root_location(), /*has_records=*/recovered.state.synced.root().disk.inode != 0);
        mirror_->start(session_.id(), std::move(recovered), directory_->ignore_rules());
        find_changes();  // before the first scan, whose findings are changes
        barriers_.begin_all();
    }

    // --- the log ----------------------------------------------------------------------------------------------------

    result<> apply(const raft::entry& e) {
        std::optional<folder::command> command;
        if (e.kind == raft::entry_kind::command) {
            auto decoded = decode_command(e.data);
            if (!decoded) return decoded.error();
            command = std::move(*decoded);
        }
        tree_.advance({e.index, e.term}, e.data.size());
        if (command) apply(e.index, *command);
        if (on_applied) on_applied(e, committed());
        member_.turn_soon();
        return {};
    }

    void apply(log_index index, const folder::command& command) {
        if (command.what == folder::operation::open_session) recovery_.session_opens(command.session, committed());
        const auto [outcome, changed] = tree_.apply(index, command);
        recovery_.after(command, outcome, committed());
        if (feed_ && !changed.empty()) feed_->applied(index, command.session.node, changed);
        reporter_.applied(index, command, outcome, changed);
        locks_.applied(index, command);
        if (replicates() && !outcome.touched.empty()) {
            mirror_->stale(changed, index, command.session.node);  // also without any: the ignore rules may be new
            if (command.type == folder::entry_type::symlink && !command.content.empty())
                mirror_->linked(as_text(command.content.view()));
        }
        switch (session_.applied(command, outcome.kind)) {
            case command_standing::superseded: return member_.life().fail_as_superseded();
            case command_standing::opened: return session_opened();
            case command_standing::decided:
                locks_.decided(command, outcome.kind);
                pace_.decided(index, command.content.size(), rt_.now());
                limit_edits();
                if (has_mirror()) mirror_->decided(index, command, outcome);
                return;
            case command_standing::foreign:
            case command_standing::undecided: return;
        }
    }

    /// Called after another node's snapshot has replaced the committed tree. The snapshot shows how many of this
    /// session's commands were applied, but not their outcomes.
    void installed(const std::vector<entry_id>& changed, log_position at) {
        reporter_.installed();
        if (feed_) feed_->queue().add_gap();
        locks_.installed(at.index);
        if (on_installed) on_installed(at, committed());
        observe(report::level::info, "installed snapshot at index " + std::to_string(at.index.value));
        const auto newest = committed().session(options_.id).value_or(folder::session_state{});
        const command_standing standing = session_.installed(newest);
        if (standing == command_standing::superseded) return member_.life().fail_as_superseded();
        const bool is_ours = standing == command_standing::decided;
        if (is_ours && !has_mirror()) session_opened();
        else if (replicates()) {
            sometimes(probe::own_edits_decided_in_snapshot, is_ours && !mirror_->tracker().proposals().empty());
            mirror_->installed(changed, at.index, is_ours ? newest.last : 0);
        }
        member_.turn_soon();
    }

    // --- messages of other members -----------------------------------------------------------------------------------

    /// Passes a message to the part that can handle it.
    template <class Message>
    void handle(node_id from, const Message& m) {
        if constexpr (requires { tree_.handle(from, m); }) tree_.handle(from, m);
        else if constexpr (requires { barriers_.handle(from, m); }) barriers_.handle(from, m);
        else if constexpr (requires { locks_.handle(from, m); }) locks_.handle(from, m);
        else if constexpr (requires { pace_.handle(from, m); }) pace_.handle(from, m);
        else if constexpr (requires { reporter_.handle(from, m); }) reporter_.handle(from, m);
        else static_assert(!folder_message<Message>, "no part handles this message");
    }

    // --- time -------------------------------------------------------------------------------------------------------

    void find_changes() {
        if (!feed_ || !replicates()) return;
        feed_->look_at(mirror_->tracker().local(), mirror_->tracker().made_up_names(), options_.id);
    }

    void limit_edits() {
        const auto paced = pace_.present_limits();
        mirror_options_.proposals_max = std::min(options_.proposals_max, paced.edits);
        mirror_options_.proposal_bytes_max =
            std::min({options_.proposal_bytes_max, session_.edit_bytes_max(), locks_.edit_bytes_max(), paced.bytes});
    }
    /// Usually a decision resumes the mirror. Under an upload limit, it may wait without an undecided edit.
    void follow_pace(time_point now) {
        const bool was_stopped = mirror_options_.proposal_bytes_max == 0;
        pace_.turn(now);
        limit_edits();
        if (was_stopped && mirror_options_.proposal_bytes_max != 0 && replicates()) mirror_->may_propose();
    }

    /// Each check wakes three threads. A node at rest writes nothing that harm to its state could lose.
    void check_state(time_point now) {
        if (member_.is_at_rest() && now < state_checked_at_ + options_.rest_after) return;
        state_checked_at_ = now;
        keeper_.turn(now, replicates() ? &mirror_->tracker().local() : nullptr);
        guard_.turn(now);
    }

    void turn() {
        find_changes();
        if (feed_) feed_->queue().answer_readers();
        if (member_.life().stopped()) return;  // by a reader
        const time_point now = rt_.now();
        tree_.turn_exchange();
        late_edits_.release(tree_.applied_index());
        if (session_.is_due(now)) begin_session();
        recovery_.session_opens(session_.id(), committed());  // a snapshot may hide its first command
        if (session_.is_ready_without_session()) session_opened();
        // Locks expire on time, and a repair of `.lockstep` needs a second check.
        if (!committed().locks().empty() || keeper_.has_found_damage()) member_.stir();
        check_state(now);
        if (recovery_.is_due(now)) begin_recovery();
        locks_.turn();
        follow_pace(now);
        reporter_.watch_contact();
        if (directory_ && kind() == member_kind::reader) aside_room_.turn(root_location());
        if (!member_.core()) return barriers_.expire();
        renewal_.turn(now);
        budget_.turn();
        top_.turn();
        if (replicates()) mirror_->follow_rights();
        budget_.watch_disk(condition_.disk_trouble() == errc::no_space, tree_.spares());
        reporter_.watch_witness();
        if (replicates() && contact_.turn(mirror_->has_ignore_rules())) mirror_->in_touch();
        tree_.turn_history(replicates() && mirror_->disk_trouble() == errc::no_space);
        // Do not resend commands while fetching a snapshot: the node cannot see whether they are already committed. The
        // duplicates would fill the leader's log and trigger a compaction. This node would then have to start over with
        // the newer snapshot.
        if (!tree_.is_catching_up()) session_.turn(now);
        tree_.turn(now);
        barriers_.turn();
        if (replicates()) tree_.written_before(mirror_->first_behind());
    }

    node_options options_;
    mirror_options mirror_options_ = mirror_options_of(options_);
    runtime_type& rt_;
    file_system_type& fs_;
    typename P::observer& observer_;
    member_type member_;
    spared_directory<condition_type> spared_{&condition_};
    tree_type tree_;
    typename P::watcher watcher_;
    std::shared_ptr<state_type> directory_;  ///< the state directory; null until it is open

    folder_session<member_type, runtime_type, file_system_type> session_;
    detail::late_edit_guard late_edits_;
    detail::log_pace<member_type> pace_{member_};
    recovery_type recovery_;
    identity_renewal<member_type, runtime_type, state_type> renewal_;
    detail::folder_start<P, tree_type> start_;
    detail::folder_taking<P> taking_{member_, rt_, mirror_options_};
    folder_readiness readiness_;
    spare_budget<member_type> budget_{member_, options_};
    cluster_contact<member_type, runtime_type, file_system_type> contact_{member_, rt_, fs_};
    keeper_type keeper_{rt_, options_.state_check_interval, callbacks_for_keeper()};
    state_guard<member_type, tree_type, runtime_type, file_system_type> guard_{member_, tree_, rt_, fs_, options_};
    time_point state_checked_at_{};
    std::string harm_;  ///< after stop(): the message if another program has harmed the state directory
    std::unique_ptr<mirror_type> mirror_;
    folder_phase phase_ = folder_phase::starting;
    detail::top_keeper<member_type, runtime_type, file_system_type, condition_type> top_{member_, rt_, fs_,
                                                                                         &condition_};
    const condition_type condition_{options_, member_, tree_, recovery_, phase_, mirror_, top_.condition()};
    barriers<member_type, runtime_type, condition_type> barriers_{member_, rt_, condition_,
                                                                  options_.formation_interval};
    lock_calls<member_type, runtime_type, condition_type, decltype(session_)> locks_{member_, rt_, condition_, session_,
                                                                                     tree_.committed()};
    std::unique_ptr<folder_change_feed> feed_;  ///< null until somebody asks for changes

    detail::folder_reporter<member_type, runtime_type, file_system_type, condition_type> reporter_{member_, rt_, fs_,
                                                                                                   condition_};
    aside_room<member_type, runtime_type, file_system_type, condition_type> aside_room_{member_, rt_, fs_, condition_};
    path_explainer<folder_node, runtime_type> explainer_{*this, rt_};
    lifetime alive_;
};

}  // namespace lockstep
