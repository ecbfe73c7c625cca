// The base class of simulated clusters: world, network, machines, faults, consensus checkers and the phases of a run.
// Each machine runs a Program on its node_system. This class needs only the program's raft::core. Derived classes
// simulate folders (folder_cluster.cpp) and state machines (replicated/replicated_cluster.hpp).
#pragma once

#include <sim/checkers/admitted_keys.hpp>
#include <sim/checkers/configuration_in_force.hpp>
#include <sim/checkers/consensus_checkers.hpp>
#include <sim/checkers/counted_peers.hpp>
#include <sim/checkers/idle_cluster.hpp>
#include <sim/checkers/leaders_settle.hpp>
#include <sim/checkers/node_invariants.hpp>
#include <sim/checkers/prompt_failover.hpp>
#include <sim/checkers/sound_majority.hpp>
#include <sim/checkers/steady_leader.hpp>
#include <sim/computer/machine.hpp>
#include <sim/core/at_rest.hpp>
#include <sim/core/expectation.hpp>
#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>
#include <sim/faults/attendant.hpp>
#include <sim/faults/cued_faults.hpp>
#include <sim/faults/next_leader.hpp>
#include <sim/faults/slow_links.hpp>
#include <sim/members/unfinished_change.hpp>
#include <sim/trace/state_trace.hpp>

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <concepts>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// core() returns null until the program has opened its log.
template <class Program>
concept simulated_program = requires(const Program& p) {
    { p.core() } -> std::same_as<const raft::core*>;
};

template <simulated_program Program>
class cluster {
public:
    static constexpr const char* root_path = "/data";  ///< on each machine; durable and empty before the run

    /// run() may be called only once on each cluster.
    cluster(scenario what, run_hooks hooks)
        : what_(std::move(what)), hooks_(std::move(hooks)), w_(what_.seed), links_(w_, links_of(what_.tuned)),
          network_(w_, links_, what_.tuned.network), messages_(w_, links_, what_.tuned.frames),
          consensus_(w_, founders_of(what_), what_.tuned.node.raft, spares_of(what_), turn_of(what_)),
          census_(consensus_.record(), founders_of(what_)),
          in_force_(consensus_.record(), [this](node_id id) { return core_of(id); }),
          idle_(w_, consensus_.record(), what_.tuned.node.raft, what_.tuned.transport.ping_interval,
                what_.tuned.network.split_one_in, rest_after_of(what_)) {
        message_network* messages = what_.tuned.messages ? &messages_ : nullptr;
        std::vector<machine*> boxes;
        for (std::uint64_t id = 1; id <= what_.nodes; ++id) boxes.push_back(&add_machine(id, messages));
        faults_ = std::make_unique<fault_plan>(w_, links_, network_, messages, std::move(boxes), what_.faults);
        if (hooks_.struck) faults_->write_struck_to(*hooks_.struck);
        faults_->set_leader([this] { return leader(); });
        faults_->set_election_timers([this](const machine& m) { return election_timer(m); });
        faults_->set_next_leader([this] { return would_lead(); });
        leave_some_out();
        for (const auto& m : machines_) {
            census_.plan_role(m->id(), role_of(what_.tuned, m->id()));
            if (census_.kind_of(m->id()) == member_kind::witness) consensus_.is_witness(m->id());
        }
        consensus_.seen().add(idle_);
        if (what_.tuned.preferred_leader != 0) consensus_.seen().add(settling_);
        else if (is_only_slow(what_)) consensus_.seen().add(steady_);
        if (what_.tuned.failover_within != duration::zero()) consensus_.seen().add(failover_);
        faults_->disks().set_founded([this] { return consensus_.record().committed().index != log_index{}; });
        faults_->disks().set_voters([this] { return census_.voters(); });
        w_.add_checker(in_force_);
        w_.add_checker(cores_);
        consensus_.seen().add(admitted_);
        consensus_.seen().add(counted_);
        consensus_.seen().add(sound_);
        consensus_.seen().add(faults_->at_changes());
        consensus_.seen().add(faults_->log());
        consensus_.seen().add(cued_.emplace(w_, what_.faults, *faults_, probes_));
        w_.add_checker(*cued_);
        if (what_.keys) network_.watch_writes([this](const link_write& write) { admitted_.wrote(write); });
        else if (std::ranges::contains(what_.faults, fault_kind::secure, &fault::kind))
            network_.watch_writes([this](const link_write& write) { admitted_.wrote_if_keyed(write); });
        else if (what_.workload == workload_kind::machine && has_certificates(what_.tuned))
            network_.watch_writes([this](const link_write& write) { admitted_.wrote_with_certificates(write); });
        attendant_ = std::make_unique<attendant>(w_, *faults_);
        if (hooks_.after_event) w_.set_after_event(hooks_.after_event);
        if (hooks_.prepare) hooks_.prepare(w_);
    }
    virtual ~cluster() { w_.set_recorder(nullptr); }  // keep the teardown out of the trace
    cluster(const cluster&) = delete;
    cluster& operator=(const cluster&) = delete;

    run_result run() {
        trace_states();
        for (auto& m : machines_) {
            const cause_scope own(w_, 0);
            m->start();
        }
        const time_point end = w_.now() + what_.faulty;
        begin_workload();
        faults_->start(end);
        expect(end);
        w_.run_until(end);
        end_workload();
        go_on_without_some();
        const time_point whole = w_.now();
        settle("after the faults");
        const duration time = w_.now() - whole;
        settle_leadership();
        if (what_.idle != duration::zero() && may_idle() && !has_rivals()) stay_idle();
        before_end();
        w_.check_end();
        expect_of_run();
        if (w_.failed() && hooks_.trace)
            hooks_.trace->violation(named(*w_.failed()), w_.failed()->what == exit_class::liveness);
        return result(time);
    }

    /// `c` must outlive the run. It is called after the cluster's own checkers.
    void add_checker(checker& c) { w_.add_checker(c); }

    /// Returns the program running on a machine, or null if none is running.
    Program* program_of(node_id id) const {
        const std::size_t i = static_cast<std::size_t>(id.value - 1);
        return machines_[i]->running() ? programs_[i] : nullptr;
    }
    const std::vector<std::unique_ptr<machine>>& machines() const noexcept { return machines_; }
    /// Returns any member that considers itself the leader, or no_node.
    node_id leader() const {
        for (const auto& m : machines_) {
            const Program* p = program_of(m->id());
            if (p && p->core() && p->core()->state_role() == raft::role::leader && !census_.is_removed(m->id()))
                return m->id();
        }
        return no_node;
    }
    /// Whether the majority currently has to settle without this node.
    bool is_left_out(node_id id) const { return left_out_.contains(id); }
    bool are_some_left_out() const noexcept { return !left_out_.empty(); }
    /// Whether the cluster has to settle with this node now.
    bool takes_part(node_id id) const { return census_.is_present(id) && !is_left_out(id); }
    /// Lists, as text, the nodes that `from` cannot reach.
    std::string out_of_reach(node_id from) const {
        std::string text;
        for (const auto& m : machines_)
            if (m->id() != from && !links_.open(from, m->id()))
                text += " cannot reach " + std::to_string(m->id().value);
        return text;
    }

protected:
    static std::string address_of(std::uint64_t id) { return machine_address(id); }

    // --- implemented by derived clusters ---

    /// Creates and starts a program on a fresh system. The program may be destroyed at any later event.
    virtual std::shared_ptr<Program> make_program(machine& m, node_system& s) = 0;
    virtual void begin_workload() = 0;
    virtual void end_workload() = 0;
    /// Gives each node of the remaining majority work to commit. Called after the faults, if some nodes are left out.
    virtual void ask_once_more() {}
    /// Returns the most basic reason why the cluster has not settled, without node ids or numbers. The cluster has
    /// settled once the result stays empty for `quiet_for`. Polled every `look_every`.
    virtual std::string stuck() = 0;
    /// Describes the state of every node, for the report of a run that does not settle.
    virtual std::string standings() = 0;
    virtual void add_to(run_result& r) = 0;
    /// Whether the settled cluster has no work of its own.
    virtual bool may_idle() const { return true; }
    /// Called at the end of the run, before the final checks.
    virtual void before_end() {}
    /// Returns a node's state for traces and expectations.
    virtual standing standing_of(node_id id) { return {core_of(id), 0, 0}; }
    /// Whether a node that stops itself for this reason is right to do so. The attendant then leaves it alone.
    virtual bool is_meant_to_stop(machine&, const std::string& /*why*/) { return false; }
    /// Whether users have destroyed something that only the nodes that are left out still have.
    virtual bool needs_left_out() { return false; }
    /// The number that an expectation about files asks for, or nothing if the node is down.
    virtual std::optional<std::uint64_t> count_files(const expectation&) const { return std::nullopt; }
    /// Whether a client received the answer to the operation with this number.
    virtual bool is_answered(std::uint64_t) const { return false; }

    // --- helpers for derived clusters ---

    /// Sets the state directory from which checkers read each node's durable log. A user-defined log reports its
    /// durable state itself (checkers/observed_log.hpp). Call this before run().
    void watch_logs(const std::string& state) {
        for (const auto& m : machines_) consensus_.watch(*m, state);
    }
    consensus_checkers& consensus() noexcept { return consensus_; }
    cued_faults& cues() noexcept { return *cued_; }
    const raft_record& record() const noexcept { return consensus_.record(); }
    bool has_reached(probe place) const { return probes_.counts()[static_cast<std::size_t>(place)] != 0; }
    census& members() noexcept { return census_; }
    const census& members() const noexcept { return census_; }
    /// `w` must outlive the run.
    void add_onlooker(onlooker& w) { consensus_.seen().add(w); }
    void overlook(const shared_bytes& forged) { consensus_.seen().overlook(forged); }

    /// Records that the running process has a rolled back state, and cannot know it yet.
    void runs_rolled_back(node_id id) { consensus_.runs_rolled_back(id); }
    /// Records that a node changed a path visible to users.
    void disk_changed(node_id id, const std::string& path) { idle_.disk_changed(id, path); }

    /// Records that a node applied an entry. `state` is the digest of the resulting state.
    void applied(node_id id, const raft::entry& e, std::uint64_t state, command_speaker speaker = words_of_numbered) {
        if (states_) {
            states_->applied(id, e.index);
            hooks_.trace->record(trace_lane::of(id), traced::apply, words_of(e, speaker),
                                 trace_values().add("index", e.index.value).add("term", e.term.value),
                                 trace_values().add("applied", e.index.value));
        }
        consensus_.seen().applied(id, e, state);
    }
    /// Records that a starting node has opened its machine on disk.
    void resumed(node_id id, log_index bookmark) { consensus_.seen().resumed(id, bookmark); }
    /// Records that a node installed another node's snapshot.
    void installed(node_id id, log_position at, std::uint64_t state) { consensus_.seen().installed(id, at, state); }

    std::vector<peer_address> peers_of(std::uint64_t id) const {
        std::vector<peer_address> peers;
        for (std::uint64_t peer = 1; peer <= what_.nodes; ++peer)
            if (peer != id) peers.push_back({node_id(peer), address_of(peer)});
        return peers;
    }

    /// Logs and traces a program's report. A fatal report fails the run unless an injected fault explains it.
    void reported(machine& m, const life& who, const report& r) {
        if (!who->alive) return;  // a crashed process only reports that its calls fail
        if (hooks_.log)
            hooks_.log(std::to_string(w_.now().time_since_epoch().count() / 1'000'000) + " ms, node " +
                       std::to_string(m.id().value) + ": " + r.text);
        if (hooks_.trace) hooks_.trace->record(trace_lane::of(m.id()), traced::report, r.text);
        if (r.severity == report::level::fatal && !is_meant_to_stop(m, r.text)) stopped(m, r.text);
    }

    /// Handles a node that stopped itself. If an injected fault explains the stop, the attendant restarts the node.
    /// Otherwise the run fails.
    void stopped(machine& m, const std::string& why) {
        idle_.disturbed();
        if (!attendant_->ended(m, why)) unexpected_end(m, why);
    }
    void unexpected_end(machine& m, const std::string& why) {
        w_.fail(exit_class::correctness, "node " + std::to_string(m.id().value) + " stopped: " + why);
    }
    void set_intact(std::function<bool(node_id)> is_intact) { attendant_->is_intact = std::move(is_intact); }
    void begin_anew(machine& m) { attendant_->begin_anew(m); }
    /// Handles the result of starting a node.
    void started(machine& m, const life& who, const start_result& what) {
        if (!who->alive) return;
        if (!what.code) attendant_->started(m);
        else if (!attendant_->refused(m, what.code, what.text)) unexpected_end(m, what.text);
    }

    /// Runs until the cluster has settled, or fails the run.
    virtual void settle(const std::string& when) {
        const duration allowed = what_.calm + lock_queue_time();
        const time_point end = w_.now() + allowed;
        quiet_since_ = w_.now();
        if (w_.run_until([this] { return is_settled(); }, end)) return;
        if (are_some_left_out() && needs_left_out()) return;
        const std::string why = why_unsettled();
        const std::string kind = std::string("not settled") + (left_out_.empty() ? "" : " without some") + ": " + why;
        std::string all = standings();
        if (all.ends_with("; ")) all.resize(all.size() - 2);
        w_.fail(exit_class::liveness,
                "not settled " + to_text(allowed) + " " + when + ": " + (why.empty() ? "" : why + ": ") + all, kind);
    }

    const scenario what_;
    const run_hooks hooks_;
    world w_;
    links links_;
    sim_network network_;
    message_network messages_;
    std::unique_ptr<fault_plan> faults_;

private:
    const raft::core* core_of(node_id id) const {
        const Program* p = program_of(id);
        return p ? p->core() : nullptr;
    }

    /// Each user of the lock may be queued with a ttl that is too short for the links. They give up one after another.
    duration lock_queue_time() const {
        constexpr int commits_per_user = 10;       // the grant, eight late renewals and the expiry
        constexpr int round_trips_per_commit = 2;  // on a follower
        const int commits = static_cast<int>(what_.tuned.lock_users) * commits_per_user;
        return commits * round_trips_per_commit * what_.tuned.links.round_trip;
    }

    /// After the faults, requires a random majority to elect a leader, commit and converge on its own. The other nodes
    /// stay powered off or partitioned until it has done so.
    void go_on_without_some() {
        if (left_out_.empty() || w_.failed()) return;
        std::string who;
        for (const node_id id : left_out_) who += (who.empty() ? "node " : ", node ") + std::to_string(id.value);
        ask_once_more();
        settle("after the faults, without " + who + ", although the rest are a majority");
        left_out_.clear();
        faults_->bring_back();
    }
    /// Arranges for the nodes in `without` to be left out after the faults, provided that the others form a majority.
    /// Wiped disks do not count towards it, nor do damaged disks, which may still be wiped. No node is left out before
    /// the cluster is founded, because founding needs all nodes, or while a member has not heard of the last change.
    void leave_some_out() {
        if (what_.without.empty()) return;
        faults_->leave_out(what_.without_power, [this] {
            const bool founded = record().committed().index.value != 0;
            const bool informed =
                std::ranges::all_of(census_.present(), [this](node_id id) { return census_.knows_members(id); });
            if (founded && informed && faults_->atlas().can_spare(what_.without)) left_out_ = what_.without;
            return left_out_;
        });
    }

    bool can_lead(node_id id) const {
        return census_.is_present(id) && census_.has_data(id) && census_.committed().is_voter(id) &&
               record().counts(id);
    }
    bool has_rivals() const {
        const node_id preferred(what_.tuned.preferred_leader), rival(what_.tuned.rival_leader);
        return preferred != rival && can_lead(preferred) && can_lead(rival);
    }
    void settle_leadership() {
        const node_id preferred(what_.tuned.preferred_leader);
        if (w_.failed() || !can_lead(preferred)) return;
        // A node may still find damage on its disk, and lose its vote.
        if (has_rivals()) settling_.watch_rivals();
        else settling_.await_leader(preferred, [&] { return leader() == preferred || !can_lead(preferred); });
        settle("after the hand-over to the preferred leader");
    }

    void stay_idle() {
        if (w_.failed()) return;
        idle_.begin();
        w_.run_until(w_.now() + what_.idle);
        if (!w_.failed()) idle_.end();
    }

    /// Only the nodes of a folder rest.
    static duration rest_after_of(const scenario& s) {
        return s.workload == workload_kind::folder ? s.tuned.node.rest_after : duration::zero();
    }

    /// How often a node tells its core the state of its links.
    static duration turn_of(const scenario& s) {
        const bool has_machine_nodes = s.workload == workload_kind::machine || s.workload == workload_kind::service;
        return has_machine_nodes ? member_options{}.turn_interval : s.tuned.node.formation_interval;
    }

    static link_options links_of(const tunables& t) {
        link_options o = t.links;
        o.shape = static_cast<delay_shape>(t.delay_shape);
        return o;
    }

    machine& add_machine(std::uint64_t id, message_network* messages) {
        machine_options mo;
        mo.runtime = what_.tuned.runtime;
        mo.kernel_events = what_.tuned.kernel_events;
        mo.clock = first_clock(w_, what_.tuned, node_id(id));
        mo.disk = first_disk(what_.tuned, node_id(id));
        mo.transport = what_.tuned.transport;
        mo.policies = what_.tuned.policies;
        mo.disk.leases_refused_one_in = what_.tuned.leases_refused_one_in;
        clocks_off_ += mo.clock.offset_ns != 0 || mo.clock.drift_ppm != 0;
        machines_.push_back(std::make_unique<machine>(w_, links_, network_, messages, node_id(id), mo));
        programs_.push_back(nullptr);
        machine& m = *machines_.back();
        auto top = m.disk().open_directory(sim_disk::user, "/").value();
        (void)m.disk().make_directory(top, std::string_view(root_path).substr(1), 0755);
        (void)m.disk().sync_directory(top);
        m.disk().close(top);
        m.set_program([this, &m, at = programs_.size() - 1](node_system& s) {
            std::shared_ptr<Program> p = make_program(m, s);
            programs_[at] = p.get();
            return p;
        });
        return m;
    }

    node_id would_lead() const {
        std::vector<running_core> running;
        for (const auto& m : machines_)
            if (const Program* p = program_of(m->id()); p && p->core()) running.push_back({m->id(), p->core()});
        return next_leader(running, leader());
    }

    void trace_states() {
        if (!hooks_.trace) return;
        std::vector<node_id> ids;
        for (const auto& m : machines_) ids.push_back(m->id());
        hooks_.trace->attach(w_);
        states_ = std::make_unique<state_trace>(*hooks_.trace, std::move(ids), [this](node_id id) {
            standing now = standing_of(id);
            now.clock = &machines_[id.value - 1]->clock();
            return now;
        });
        w_.add_checker(*states_);
    }

    std::optional<duration> election_timer(const machine& m) const {
        const raft::core* core = core_of(m.id());
        if (!core || core->state_role() == raft::role::leader) return std::nullopt;
        return core->deadline() - m.clock().now();
    }

    /// Schedules the checks of the scenario's timed expectations. Those due after `end` are checked at `end`.
    void expect(time_point end) {
        for (const expectation& e : what_.expected) {
            if (e.of_run()) continue;
            w_.schedule(std::min(w_.now() + e.at, end), trace_kind::world, nullptr, e.number, [this, &e] { check(e); });
        }
    }
    void check(const expectation& e) {
        if (e.of_operation()) {
            if (is_answered(e.number) != (e.kind == expectation::what::answered)) missed(e, {});
        } else if (e.of_members()) {
            if (!holds(e, census_.committed())) missed(e, "; " + members_in_words(census_));
        } else if (e.counts_files()) {
            const auto count = count_files(e);
            if (count != e.number) missed(e, count ? "; it has " + std::to_string(*count) : "; it is not running");
        } else if (e.kind == expectation::what::has) {
            const auto item = machines_[e.node.value - 1]->disk().find(std::string(root_path) + "/" + e.path);
            if (!item || (e.mode && item->mode != *e.mode)) missed(e, {});
        } else if (const standing now = standing_of(e.node); !holds(e, now.core, now.synced)) {
            missed(e, "; " + standing_in_words(now.core, now.synced));
        }
    }
    void expect_of_run() {
        for (const expectation& e : what_.expected) {
            if (e.kind == expectation::what::events && w_.events_executed() > e.number)
                missed(e, "; it took " + std::to_string(w_.events_executed()));
            if (!e.of_probe()) continue;
            const bool reached = has_reached(e.place);
            if (reached != (e.kind == expectation::what::reached)) missed(e, {});
        }
        if (const auto& first = unexpected_ ? unexpected_ : unfulfilled_)
            w_.fail(first->what, first->text, first->kind);
    }
    /// The run goes on, so that the checkers see all of it.
    void missed(const expectation& e, const std::string& instead) {
        expectation anywhere = e;
        anywhere.node = no_node;
        const auto says = [](const expectation& what) {
            return (what.is_required ? "required" : "expected") + (what.of_run() ? "" : " at " + to_text(what.at)) +
                   ": " + to_text(what);
        };
        std::optional<failure>& first = e.is_required ? unfulfilled_ : unexpected_;
        if (!first) first = failure{exit_class::liveness, says(e) + instead, {}, says(anywhere)};
    }

    std::size_t check_cores() const {
        for (const auto& m : machines_)
            if (const raft::core* const core = core_of(m->id())) core->check_invariants();
        return machines_.size();
    }

    std::string why_unsettled() {
        std::string why = stuck();
        for (const auto& m : machines_)
            if (const raft::core* const core = core_of(m->id()); why.empty() && core && takes_part(m->id()))
                why = may_idle() ? why_core_works(*core) : "";
        return why;
    }

    bool is_settled() {
        if (w_.now() < next_look_) return false;
        next_look_ = w_.now() + look_every;
        if (!why_unsettled().empty()) quiet_since_ = w_.now();
        return w_.now() - quiet_since_ > quiet_for;
    }

    run_result result(duration settled) {
        run_result r;
        if (w_.failed()) r.outcome = *w_.failed();
        r.judged = w_.judgements();
        r.trace_hash = w_.trace_hash();
        r.events = w_.events_executed();
        r.virtual_time = w_.now().time_since_epoch();
        r.faults = faults_->counts();
        r.messages = consensus_.seen().frames();
        r.elections = consensus_.record().elections();
        r.committed = consensus_.record().committed().index.value;
        r.chances = {{}, links_.counts(), network_.counts(), messages_.counts(), faults_->partitions(), {}, {}, {}};
        for (const auto& m : machines_)
            add(r.chances, {m->event_counts(),
                            {},
                            {},
                            {},
                            {},
                            m->disk().unsynced(),
                            m->jobs(),
                            {m->counts().armed_crashes, m->counts().power_losses}});
        r.clocks_off = clocks_off_;
        r.stops = attendant_->counts();
        r.wiped = faults_->disks().wiped();
        r.refused_damage = faults_->atlas().refused();
        r.settled = settled;
        r.probes = probes_.counts();
        add_to(r);
        return r;
    }

    static constexpr duration look_every = std::chrono::milliseconds(100);
    static constexpr duration quiet_for = std::chrono::seconds(3);

    consensus_checkers consensus_;
    census census_;
    configuration_in_force in_force_;
    node_invariants cores_{[this] { return check_cores(); }};
    counted_peers counted_{w_, [this](node_id id) { return core_of(id); }};
    sound_majority sound_{w_, consensus_.record(), [this](node_id id) { return census_.is_lost(id); }};
    admitted_keys admitted_{w_, consensus_.record(), [this](node_id id) {
                                machine& m = *machines_[id.value - 1];
                                return members_on(m.disk(), m.options().state);
                            }};
    idle_cluster idle_;
    steady_leader steady_{w_, consensus_.record(), founders_of(what_).size()};
    prompt_failover failover_{w_, consensus_.record(), what_.tuned.failover_within};
    leaders_settle settling_{w_, [this](node_id id) { return machines_[id.value - 1]->clock().now(); }};
    std::set<node_id> left_out_;
    probe_counter probes_;
    std::optional<cued_faults> cued_;
    std::unique_ptr<attendant> attendant_;
    std::vector<Program*> programs_;
    std::vector<std::unique_ptr<machine>> machines_;
    std::unique_ptr<state_trace> states_;  ///< null unless the run is traced
    std::optional<failure> unexpected_;    ///< the first line `expect` that was missed
    std::optional<failure> unfulfilled_;   ///< the first line `require`; it counts only if no `expect` was missed
    time_point next_look_{};
    time_point quiet_since_{};
    std::uint64_t clocks_off_ = 0;
};

}  // namespace lockstep::sim
