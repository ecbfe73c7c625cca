// One node of a cluster that replicates a user's machine. It makes all decisions for `cluster`, which only adds a thread
// and completion tokens. The simulator runs this class.
//
//   command_calls ──► member (consensus, log) ──► applied_machine (a lane) ──► answers, read_calls
//                                                        ▲▼
//                                                  snapshot_keeper
#pragma once

#include <lockstep/cluster/machine/class_version_warning.hpp>
#include <lockstep/cluster/machine/command_calls.hpp>
#include <lockstep/cluster/machine/digest_judge.hpp>
#include <lockstep/cluster/machine/machine_snapshots.hpp>
#include <lockstep/cluster/machine/mark_proposer.hpp>
#include <lockstep/cluster/machine/outcomes/outcome_keeper.hpp>
#include <lockstep/cluster/machine/read_calls.hpp>
#include <lockstep/cluster/machine/snapshot_requests.hpp>
#include <lockstep/cluster/machine/store_keeper.hpp>
#include <lockstep/cluster/member/member.hpp>
#include <lockstep/cluster/node/cluster_status.hpp>
#include <lockstep/cluster/node/parts/checked_replay.hpp>
#include <lockstep/cluster/node/parts/leadership_waits.hpp>
#include <lockstep/cluster/node/parts/machine_opening.hpp>
#include <lockstep/cluster/node/parts/machine_options.hpp>
#include <lockstep/cluster/node/report/cluster_event_feed.hpp>
#include <lockstep/cluster/node/report/machine_members.hpp>
#include <lockstep/cluster/node/report/machine_meter.hpp>
#include <lockstep/cluster/node/report/outage_watch.hpp>
#include <lockstep/cluster/node/rewind/machine_rewind.hpp>
#include <lockstep/cluster/node/state/founding_guard.hpp>
#include <lockstep/cluster/node/state/machine_directory.hpp>
#include <lockstep/cluster/node/state/node_start.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace lockstep {

/// Runs on the event loop of one runtime. All objects passed to the constructor by reference must outlive the node.
/// Destroying the node is like a crash of the process: nothing durable is lost, and no handler is called.
///
/// Calls may be made once start() was called. Each returns a ticket for give_up(), and calls its handler once, perhaps
/// before it returns. A handler must not call the node.
///
/// Without `TakesStores`, the machine must be one in memory, and the code for those on disk is not compiled.
template <member_policies P, bool TakesStores = true>
class machine_node {
    using runtime_type = typename P::runtime;
    using file_system_type = typename P::file_system;
    using member_type = member<P>;
    using machine_type = applied_machine<member_type, runtime_type>;
    using snapshots_type = machine_snapshots<member_type, runtime_type, file_system_type,
                                             exchange_of<member_type, runtime_type, file_system_type>, TakesStores>;
    using keeper_type = snapshot_keeper<member_type, runtime_type, file_system_type, snapshots_type>;

public:
    using snapshot_handler = unique_function<void(error_code, log_index)>;
    static constexpr std::size_t snapshot_calls_max = 128;

    machine_node(cluster_options options, const machine_kind& kind, runtime_type& rt, file_system_type& fs,
                 typename P::byte_streams& streams, typename P::observer& observer, const machine_tuning& tuning = {})
        : options_(std::move(options)), takes_bytes_(kind.takes_bytes), class_versions_(kind),
          ignored_members_(kind.ignored_members), refusal_(kind.refusal), rt_(rt), fs_(fs), observer_(observer),
          member_(member_options_of(options_, tuning, kind.has_time), rt, fs, streams, observer,
                  callbacks_for_member()),
          founding_(rt, fs, streams), start_(member_, rt, fs, streams),
          machine_(member_, rt, kind, tuning.digest_interval, [this](applied_batch b) { applied(std::move(b)); }),
          keeper_(member_, machine_, rt, fs, keeper_options_of(options_, tuning),
                  {options_.directory, tuning.snapshots.cuts, tuning.snapshots.piece_bytes,
                   [this](error_code why) { fail_snapshot_calls(why); }, tuning.checkpoint_keep_time},
                  callbacks_for_keeper()),
          rewind_(member_, machine_, keeper_.snapshots(), rt, fs, options_.found_anew_at, tuning.offers_rewind),
          store_(member_, machine_, keeper_, rt, tuning.commit_interval),
          marks_(member_, kind, tuning.window_time_max, tuning.resend_after), time_(member_, rt, kind),
          digests_(member_, machine_, rt, tuning.withhold_time_max),
          outcomes_(machine_, rt, {fs, options_.directory}, tuning.hashing,
                    [this](const machine_digest& hash) { digests_.share(hash); }),
          commands_(member_, rt, origin_options_of(options_, tuning), kind.version),
          reads_(member_, machine_, rt, options_.reads_max,
                 options_.waits_max != 0 ? options_.waits_max : options_.reads_max) {
        member_.watch([this] {
            events_.look();
            leadership_.look();
        });
    }
    machine_node(const machine_node&) = delete;
    machine_node& operator=(const machine_node&) = delete;
    ~machine_node() { stop(); }

    /// Call before start() if the log may have lost writes. The node then gives up its vote, or does not start.
    void doubt_log() noexcept { is_log_doubted_ = true; }

    /// Creates or opens the directory, loads the snapshot and listens. Calls `started` once; after an error, nothing is
    /// left running. Call only once.
    void start(unique_function<void(start_result)> started) {
        member_.begin_start(std::move(started));
        if (auto wrong = member_.use_certificates(); wrong.code) return member_.life().refuse_start(std::move(wrong));
        for (const std::string& text : ignored_members_) observer_.observe({report::level::warning, text});
        if (const std::string why(refusal_()); !why.empty())
            return member_.life().refuse_start({errc::invalid_argument, why});
        if (start_result why = rewind_.check_options(); why.code) return member_.life().refuse_start(std::move(why));
        founding_.check(founding_rules_of(options_, options_.directory), [this](start_result why) {
            if (why.code) member_.life().refuse_start(std::move(why));
            else identify();
        });
    }

    /// Stops the node. No handler is called until abandon_calls(). Durable state stays as it is.
    void stop() {
        alive_.end();
        founding_.stop();
        start_.stop();
        replay_.stop();
        rewind_.stop();
        outcomes_.stop();
        commands_.stop();
        reads_.stop();
        time_.stop();
        machine_.stop();
        keeper_.snapshots().stop();
        member_.stop();
        keeper_.close();
    }
    /// Ends all pending calls with halted or outcome_unknown, syncs the note of the applied entry, and commits a
    /// machine on disk. Blocking. Precondition: the node has stopped, and no background job of it runs.
    void abandon_calls() {
        fail_calls();
        sync_machine();
    }
    /// The part of abandon_calls() that does not block.
    void fail_calls() {
        commands_.abandon();
        reads_.abandon();
        events_.abandon();
        leadership_.abandon();
        fail_snapshot_calls(errc::halted);
    }
    /// The rest of abandon_calls(), for any thread. It also destroys the machine.
    void close_machine() {
        sync_machine();
        machine_.destroy_state();
    }

    // --- calls -------------------------------------------------------------------------------------------------------

    /// Commands of one node are applied in the order of their calls. Only after outcome_unknown may a command that has
    /// failed be applied. The id of an opened session is the index of its answer.
    std::uint64_t apply(machine_command command, duration timeout, answer_handler done) {
        if (command.kind == machine_command::what::open_session) command.sessions_max = options_.sessions_max;
        const time_point now = rt_.now();
        done = meter_.count_command(std::move(done), now);
        if (member_.life().stopped() || is_stopping_) done(errc::halted, {});
        else if (!command.refusal.empty()) refuse_command(command.refusal, std::move(done));
        else commands_.add(last_ticket_ + 1, command, deadline_after(now, timeout), std::move(done));
        return ++last_ticket_;
    }
    std::uint64_t read(read_kind kind, machine_reader reader, duration timeout, read_handler done,
                       detail::wait_terms terms = {}) {
        if (kind != read_kind::until_true) done = meter_.count_read(std::move(done));
        if (member_.life().stopped()) done(errc::halted);
        else
            reads_.add(last_ticket_ + 1, kind, std::move(reader), deadline_after(rt_.now(), timeout), std::move(done),
                       std::move(terms));
        return ++last_ticket_;
    }
    /// Saves a snapshot of all that is applied here, and cuts the log. `done` gets the snapshot's index.
    std::uint64_t snapshot(snapshot_handler done) {
        if (member_.life().stopped()) done(errc::halted, {});
        else if (snapshot_calls_.size() >= snapshot_calls_max) done(errc::would_block, {});
        else {
            snapshot_calls_.try_emplace(last_ticket_ + 1, snapshot_call{machine_.applied().index, std::move(done)});
            keeper_.snapshots().want_checkpoint();
            cut_log();
        }
        return ++last_ticket_;
    }
    /// `done` gets the events after `cursor`, once there are any.
    std::uint64_t events(std::uint64_t cursor, events_handler done) {
        if (member_.life().stopped()) done(errc::halted, {});
        else events_.add(last_ticket_ + 1, cursor, std::move(done));
        return ++last_ticket_;
    }
    /// `done` gets the term, once this node leads and has applied all entries of earlier terms.
    std::uint64_t lead(term_handler done) { return await_leadership(std::nullopt, std::move(done)); }
    /// Calls `done` once this node does not lead in `mine`.
    std::uint64_t deposed(term mine, term_handler done) { return await_leadership(mine, std::move(done)); }
    /// Ends a call with `why`, or with outcome_unknown. A read whose reader runs at this moment ends after it.
    void give_up(std::uint64_t ticket, error_code why) {
        commands_.give_up(ticket, why);
        reads_.give_up(ticket, why);
        events_.give_up(ticket, why);
        leadership_.give_up(ticket, why);
        if (const auto ended = snapshot_calls_.extract(ticket)) ended.mapped().done(why, {});
    }
    /// Whether a pending call would leave an effect if it were given up.
    bool has_effect(std::uint64_t ticket) const {
        return commands_.has_left(ticket) || snapshot_calls_.contains(ticket);
    }

    // --- members: see `replicated` -----------------------------------------------------------------------------------

    invite_result invite(node_id replaces = no_node, newcomer_role role = newcomer_role::member) {
        return member_.invite(replaces, options_.invitation_lifetime, role);
    }
    std::uint64_t change_members(const member_change& change, duration timeout,
                                 unique_function<void(change_result)> done) {
        return member_.changes().change(change, timeout, std::move(done));
    }
    void give_up_change(std::uint64_t number) { member_.changes().give_up(number); }
    /// Prepares stop(). Takes no more commands, waits for those that have left the node, and hands leadership over.
    void hand_over(unique_function<void()> done) {
        is_stopping_ = true;
        commands_.halt_waiting();
        hand_over_by(deadline_after(rt_.now(), options_.stop_timeout), std::move(done));
    }

    cluster_status status() const {
        cluster_status s = brief_status();
        add_addresses(member_, s.members);
        s.waiting_for = needs_snapshot() ? "the snapshot of another node" : member_.condition().waiting_for();
        return s;
    }
    /// Leaves the texts empty, and is cheap enough for every turn.
    cluster_status brief_status() const {
        cluster_status s;
        s.id = options_.id;
        s.leader = member_.leader();
        s.preferred_leader = options_.preferred_leader;
        if (const raft::core* const running = member_.core()) {
            s.term = running->current_term();
            s.log_end = {running->last_index(), running->term_at(running->last_index()).value_or(term{})};
        }
        s.applied = machine_.applied().index;
        s.commit = std::max(member_.log().commit_index(), s.applied);
        s.snapshot = machine_.newest_snapshot().at.index;
        s.log_base = member_.log().base_index();
        s.diverged = member_.divergence().first_difference();
        // The opening of this run's session is a barrier too, since it follows all earlier commits in the log.
        s.caught_up = member_.members().has_worked() || (reads_.was_confirmed() && !machine_.is_lost());
        s.installs = keeper_.count().installs;
        s.members = brief_members_of(member_);
        s.version = commands_.version_reached();
        return s;
    }
    cluster_metrics metrics() {
        cluster_metrics m = meter_.counted();
        m.log_bytes = member_.log().bytes();
        m.snapshot_bytes = keeper_.snapshots().newest_bytes();
        m.log_sync_time = member_.log().sync_durations();
        m.certificate_expiry = member_.certificate_expiry();
        m.status = status();
        m.waits_pending = reads_.waits();
        return m;
    }
    detail::cluster_overview overview() const { return overview_of(member_); }
    /// Calls `listener` after each change that is an event. It may call status().
    void listen_to_events(unique_function<void()> listener) { events_.set_listener(std::move(listener)); }
    /// Why the node has stopped by itself. The observer has received the message.
    error_code failure() const noexcept { return member_.life().failure(); }

    // For tests and the simulator's invariant checks.
    const raft::core* core() const noexcept { return member_.core(); }
    const typename P::transport& transport() const noexcept { return member_.links().transport(); }
    /// Call only while no background job runs.
    void check_invariants() const {
        if (!core()) return;
        core()->check_invariants();
        member_.members().known().check_invariants();
        commands_.check_invariants();
        keeper_.check_invariants();
        machine_.check_invariants();
    }
    bool has_marks_to_propose() const { return !marks_.is_settled(); }
    /// Test hook: called on the event loop for each log entry, once it is applied.
    std::function<void(const raft::entry&)> on_applied;
    /// Test hook: called after another node's snapshot has replaced the machine.
    std::function<void(log_position)> on_installed;

private:
    struct snapshot_call {
        log_index wanted;
        snapshot_handler done;
    };

    void refuse_command(std::string_view why, answer_handler done) {
        if (reported_refusals_.insert(why).second) observer_.observe({report::level::error, std::string(why)});
        done(errc::invalid_argument, {});
    }

    std::uint64_t await_leadership(std::optional<term> until_end_of, term_handler done) {
        if (member_.life().stopped()) done(errc::halted, {});
        else leadership_.add(last_ticket_ + 1, until_end_of, std::move(done));
        return ++last_ticket_;
    }

    member_callbacks callbacks_for_member() {
        member_callbacks callbacks;
        callbacks.begun = [this] { begun(); };
        callbacks.applies_later = true;
        callbacks.queue = [this](std::vector<raft::entry> run) {
            machine_.add(std::move(run));
            if (!puts_off_applying()) member_.turn_soon();
        };
        callbacks.install = [this](const raft::install_request& wanted) { keeper_.fetch(wanted); };
        callbacks.message = [this](node_id from, envelope_body& body) {
            if (std::holds_alternative<chunk_query>(body) && member_.gives_snapshot_to(from))
                keeper_.snapshots().takers().asked(from, rt_.now());
            std::visit([&](const auto& message) { this->handle(from, message); }, body);
        };
        callbacks.intercept = [this](raft::message m) {
            if (std::holds_alternative<raft::forwarded_proposal>(m.body)) time_.stamp();
            member_.step(std::move(m));
        };
        callbacks.peer_up = [this](node_id peer) {
            keeper_.exchange().reachable(peer);
            commands_.expect_versions();
        };
        callbacks.peer_down = [this](node_id peer) { keeper_.exchange().unreachable(peer); };
        callbacks.peer_drained = [this](node_id peer) { keeper_.exchange().drained(peer); };
        callbacks.peer_interrupted = [this](node_id peer) { keeper_.exchange().interrupted(peer); };
        callbacks.leader_elected = [this] {
            commands_.leader_came();
            marks_.leader_came();
            meter_.leader_came();
            member_.turn_soon();
        };
        callbacks.proposals_lost = [this] { commands_.lost(); };
        callbacks.turn = [this] { turn(); };
        callbacks.failed = [this] { stop(); };
        callbacks.declines_to_lead = [this] {
            return is_stopping_ || machine_.is_lost() || member_.is_full() || keeper_.exchange().is_full();
        };
        return callbacks;
    }

    snapshot_keeper_callbacks callbacks_for_keeper() {
        snapshot_keeper_callbacks callbacks;
        callbacks.install = [this](log_position) { install(); };
        callbacks.room_changed = [this](bool has_room) {
            keep_log_space(has_room ? options_.log_bytes_max : 0);
            if (!has_room) fail_snapshot_calls(errc::no_space);
            if (!has_room) rewind_.lacks_room();
            const std::string disk = "the disk of " + options_.directory;
            observer_.observe(has_room ? report{report::level::info, disk + " has room for snapshots again"}
                                       : report{report::level::error, disk + " has no room for a snapshot"});
        };
        return callbacks;
    }

    template <class Message>
    void handle(node_id from, const Message& m) {
        if constexpr (requires { keeper_.handle(from, m); }) keeper_.handle(from, m);
    }
    void handle(node_id from, const machine_digest& digest) { digests_.handle(from, digest); }
    void handle(node_id from, const snapshot_query& query) {
        if (digests_.may_offer_snapshot(from)) requests_.handle(from, query);
    }
    void handle(node_id from, const snapshot_answer& answer) {
        keeper_.handle(from, answer);
        requests_.handle(from, answer);
    }

    // --- starting ----------------------------------------------------------------------------------------------------

    void identify() {
        auto make_parent = [&fs = fs_, parent = split_directory_path(options_.directory).first]() -> start_result {
            const auto made = storage::make_directories(fs, parent, 0755);
            if (made) return {};
            return {made.error(), parent + ": " + made.error().message(), start_option::directory};
        };
        start_.identify(options_.join, std::move(make_parent),
                        [this](const state_request& request) { open_state(request); });
    }

    void open_state(const state_request& request) {
        options_.id = request.id;
        auto job = [&fs = fs_, options = options_, takes_bytes = takes_bytes_, request] {
            return open_machine_directory(fs, options, takes_bytes, request);
        };
        start_.open(std::move(job), [this](const machine_directory<file_system_type>& opened) { load(opened); });
    }

    void load(const machine_directory<file_system_type>& opened) {
        member_start with = opened.start();
        with.committed = opened.noted.last();
        with.evidence = opened.noted.evidence(opened.snapshot);
        with.is_log_doubted = is_log_doubted_;
        notes_.open(opened.state, with.committed);
        if (const auto& founding = opened.state->identity().founding)
            reads_.note_shown_with(notes_.shown_in(founding->cluster));
        rewind_.prepare(with, opened.snapshot, opened.writer());
        opening_.template begin<TakesStores>(std::move(with), opened.snapshot, opened.writer(),
                                             [this](const member_start& loaded) { replay(loaded); });
    }

    void replay(const member_start& with) {
        const log_index last_kept = rewind_.is_due() ? options_.found_anew_at : member_.log().last_index();
        replay_.begin(with, outcomes_.files(), last_kept, [this](member_start ready) {
            can_read_ = !rewind_.is_due();
            start_.ask_before_leaving(ready, inquiry::brief);
            member_.start(std::move(ready));
        });
    }

    /// A cluster has no purge, so dropped entries may stay on its disk.
    void keep_log_space(std::uint64_t bytes) {
        if constexpr (reuses_space<typename P::log_storage>) member_.log_storage().keep_for_reuse(bytes);
    }

    void begun() {
        can_read_ = true;
        if constexpr (bypasses_page_cache<typename P::log_storage>) member_.log_storage().bypass_page_cache();
        keep_log_space(options_.log_bytes_max);
        const log_index committed = member_.log().commit_index();
        const log_position replayed{committed, core()->term_at(committed).value_or(term{})};
        reads_.note_shown_with(notes_.begin(member_.members().cluster(), replayed));
        const installed_state state =
            machine_.found(*member_.records().identity().founding, member_.members().founders());
        if constexpr (TakesStores) store_.begun();
        follow(state);
        commands_.open(state.nodes);
        member_.turn_soon();
    }

    // --- stopping ----------------------------------------------------------------------------------------------------

    void sync_machine() {
        member_.notes().finish(/*writes=*/true);
        outcomes_.finish(machine_.stopped_state());
        if constexpr (TakesStores) machine_.finish();
    }

    void hand_over_by(time_point deadline, unique_function<void()> done) {
        constexpr duration look_interval = std::chrono::milliseconds(5);
        const bool waits = !commands_.is_empty() && may_get_answers() && rt_.now() < deadline;
        if (!waits) return member_.changes().hand_over(std::move(done));
        auto again = [this, deadline, then = std::move(done)]() mutable { hand_over_by(deadline, std::move(then)); };
        rt_.schedule(rt_.now() + look_interval, alive_.guard(std::move(again)));
    }

    /// A connected majority without a leader is about to elect one.
    bool may_get_answers() const {
        if (member_.leader() != no_node || machine_.applied().index < member_.log().commit_index()) return true;
        std::set<node_id> connected{member_.id()};
        for (const node_id peer : member_.members().data_peers())
            if (member_.links().is_connected(peer)) connected.insert(peer);
        return member_.members().is_quorum(connected);
    }

    // --- the applied state -------------------------------------------------------------------------------------------

    void applied(applied_batch batch) {
        meter_.batch_applied(batch, rt_.now());
        for (const raft::entry& e : batch.entries) {
            keeper_.applied(e.index, e.data.size());
            if (on_applied) on_applied(e);
        }
        outcomes_.applied(batch, may_copy_state());
        member_.step(raft::input::applied{machine_.applied().index});
        follow(std::move(batch.marks), batch.version_reached);
        reads_.state_changed(batch.pushed_feeds);
        if (!commands_.applied(std::move(batch.own))) return superseded();
        if (batch.failure.code) return member_.life().fail(explained(batch.failure), batch.failure.code);
        for (const digest_report& digest : batch.digests) member_.divergence().share(digest);
        for (const ended_window& window : batch.windows) digests_.share(window);
    }

    std::string explained(const storage_error& failure) const {
        return marks_.explained(failure) + rewind_.advice(failure.code);
    }

    void follow(mark_state marks, std::uint32_t version_reached) {
        commands_.set_version_reached(version_reached);
        time_.follow(marks, version_reached);
        marks_.follow(std::move(marks));
    }
    void follow(const installed_state& state) {
        if (!state.warning.empty()) observer_.observe({report::level::warning, state.warning});
        follow(state.marks, state.version_reached);
        reads_.state_replaced();
    }
    bool needs_snapshot() const { return keeper_.is_catching_up() || machine_.is_lost(); }

    void install() {
        auto installed = [this](const machine_snapshot& snapshot, const std::optional<installed_state>& state) {
            if (!state) return keeper_.overtaken(snapshot.at);
            keeper_.installed(snapshot);
            if (on_installed) on_installed(snapshot.at);
            observer_.observe(
                {report::level::info, "installed snapshot at index " + std::to_string(snapshot.at.index.value)});
            follow(*state);
            if (!commands_.installed(state->nodes)) superseded();
        };
        machine_.install_newest([this] { return outcomes_.after_batch(); }, std::move(installed));
    }

    void fail_snapshot_calls(error_code why) {
        for (const auto& [ticket, pending] : std::exchange(snapshot_calls_, {})) pending.done(why, {});
    }

    void superseded() { member_.life().fail_as_superseded(); }

    /// A leader keeps the entries that a connected follower still lacks, as far as they are in the tail.
    void cut_log() {
        log_index to = machine_.applied().index;
        for (const node_id peer : member_.links().reachable()) {
            const raft::progress* const known = member_.progress_of(peer);
            if (known && member_.links().is_connected(peer)) to = std::min(to, known->match);
        }
        keeper_.cut_log(to, [this] {
            const log_index newest = machine_.newest_snapshot().at.index;
            while (!snapshot_calls_.empty() && snapshot_calls_.begin()->second.wanted <= newest)
                snapshot_calls_.extract(snapshot_calls_.begin()).mapped().done({}, newest);
        });
        member_.turn_soon();
    }

    bool may_copy_state() const { return !keeper_.is_saving() && !needs_snapshot() && !machine_.is_installing(); }
    bool puts_off_applying() { return commands_.is_empty() && reads_.is_empty() && machine_.gathers(); }

    void turn() {
        if (class_versions_.take()) observer_.observe({report::level::warning, class_version_warning::text});
        keeper_.exchange().turn();
        const time_point now = rt_.now();
        if (can_read_ && machine_.is_idle() && !machine_.is_lost() && !member_.divergence().is_condemned()) {
            // Gathered entries precede the reads, so that gathering makes no read older.
            if (machine_.applied().index >= notes_.replay_end() && !machine_.has_gathered()) reads_.run_ready(now);
            meter_.batch_begins(now);
            if (!puts_off_applying()) machine_.flush(outcomes_.after_batch());
        }
        if (outages_.turn(now)) outages_.look(now, {needs_snapshot(), machine_.busy_time()});
        if (outages_.has_lost_leader(now)) reads_.fail_without_leader();
        if (!member_.core()) return;
        if (!keeper_.is_catching_up() && !machine_.is_installing() && !machine_.is_lost()) {
            marks_.turn(rt_.now(), outcomes_.may_ask_for_hash());
            commands_.turn(marks_.gate(), time_);
            time_.turn();
        }
        reads_.confirm();
        const std::uint64_t needed = keeper_.snapshots().newest_bytes();
        const std::uint64_t former = std::exchange(needed_, needed);
        if (std::exchange(saved_, keeper_.count().compactions) != keeper_.count().compactions)
            keeper_.released(machine_.is_stored() ? former : needed);
        if (!machine_.is_ahead() && !outcomes_.holds_copy()) keeper_.turn(needed);
        if (!machine_.is_ahead()) outcomes_.turn(may_copy_state());
        digests_.turn();
        if constexpr (TakesStores)
            if (!member_.life().stopped() && !machine_.is_ahead()) store_.turn();
        if (!member_.life().stopped()) requests_.turn();
    }

    cluster_options options_;
    const bool takes_bytes_;
    class_version_warning class_versions_;
    const std::vector<std::string> ignored_members_;
    std::string_view (*const refusal_)();
    std::set<std::string_view> reported_refusals_;  ///< of commands
    runtime_type& rt_;
    file_system_type& fs_;
    typename P::observer& observer_;
    machine_meter meter_;
    member_type member_;
    founding_guard<P> founding_;
    node_start<P> start_;
    machine_type machine_;
    keeper_type keeper_;
    machine_opening<member_type, runtime_type, keeper_type> opening_{member_, machine_, keeper_};
    checked_replay<member_type, runtime_type, file_system_type> replay_{member_, machine_};
    detail::machine_rewind<member_type, runtime_type, file_system_type, snapshots_type> rewind_;
    store_keeper<member_type, runtime_type, keeper_type> store_;
    snapshot_requests<member_type, runtime_type, keeper_type> requests_{member_, machine_, keeper_, rt_};
    mark_proposer<member_type> marks_;
    time_proposer<member_type, runtime_type> time_;
    digest_judge<member_type, runtime_type> digests_;
    outcome_keeper<member_type, runtime_type, file_system_type> outcomes_;
    command_calls<member_type, runtime_type> commands_;
    read_calls<member_type, machine_type, runtime_type> reads_;
    cluster_event_feed<machine_node, runtime_type> events_{*this, rt_};
    leadership_waits<member_type, machine_type> leadership_{member_, machine_};
    detail::outage_watch<member_type, runtime_type> outages_{member_, rt_};
    applied_notes<file_system_type> notes_;
    std::map<std::uint64_t, snapshot_call> snapshot_calls_;  ///< by ticket
    std::uint64_t last_ticket_ = 0;
    std::uint64_t saved_ = 0;   ///< snapshots whose predecessor was released for garbage collection
    std::uint64_t needed_ = 0;  ///< the size of the newest snapshot at the last turn
    bool is_log_doubted_ = false;
    bool can_read_ = false;
    bool is_stopping_ = false;
    lifetime alive_;
};

}  // namespace lockstep
