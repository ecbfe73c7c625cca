// A run of the workload `rendezvous`. Any volume may be wiped at any time, even the last one. After the faults, the
// machines must be the only members of one cluster, with their votes and their present names, and share a new file each.
//
// An operator helps only where the manual asks for one, and decides by the lost keys.
#pragma once

#include <sim/folder/files_trace.hpp>
#include <sim/folder/rendezvous/fleet.hpp>
#include <sim/trace/state_trace.hpp>

#include <algorithm>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class rendezvous_run final : private checker {
public:
    rendezvous_run(scenario what, run_hooks hooks) : what_(std::move(what)), hooks_(std::move(hooks)) {
        plan_.set_leader([this] { return leader(); });
        plan_.set_members([this](const fault& f, node_id id) { return carry_out(f, id); });
        plan_.set_wipes([this](machine& m, duration down) { fleet_.wipe(m, down); });
        fleet_.on_applied = [this](const raft::entry& e) {
            committed_ = std::max(committed_, e.index);
            terms_.insert(e.term);
            has_applied_ = true;
        };
        w_.add_checker(*this);
        if (hooks_.struck) plan_.write_struck_to(*hooks_.struck);
        if (hooks_.after_event) w_.set_after_event(hooks_.after_event);
        if (hooks_.prepare) hooks_.prepare(w_);
        if (hooks_.trace) trace_with(*hooks_.trace);
    }
    ~rendezvous_run() override { w_.set_recorder(nullptr); }  // keep the teardown out of the trace
    rendezvous_run(const rendezvous_run&) = delete;
    rendezvous_run& operator=(const rendezvous_run&) = delete;

    /// May be called only once.
    run_result run() {
        for (machine* m : fleet_.listed()) m->start();
        plan_.start(w_.now() + what_.faulty);
        w_.run_until(plan_.end());
        settle();
        if (w_.failed() && hooks_.trace)
            hooks_.trace->violation(named(*w_.failed()), w_.failed()->what == exit_class::liveness);
        return outcome();
    }

private:
    static constexpr duration look_every = std::chrono::milliseconds(250);
    static constexpr duration quiet_for = std::chrono::seconds(2);
    /// How long the machines get after the faults, and after each remedy, to settle by themselves.
    static constexpr duration patience = std::chrono::seconds(15);

    void trace_with(trace_recorder& recorder) {
        recorder.attach(w_);
        std::vector<node_id> ids;
        for (machine* m : fleet_.listed()) {
            ids.push_back(m->id());
            if (recorder.wants(traced::files)) w_.add_checker(files_.emplace_back(recorder, *m, fleet::root_path));
        }
        w_.add_checker(states_.emplace(recorder, std::move(ids), [this](node_id id) {
            const raft::core* const core = core_at(id);
            if (core) states_->applied(id, core->applied_index());  // or each entry would be traced as a snapshot
            return standing{.core = core, .clock = &fleet_.at(id).clock()};
        }));
    }

    void after_event(world&) override {
        fleet_.note_keys();
        if (std::exchange(has_applied_, false)) check_one_cluster(w_, fleet_.volumes(), fleet_.strangers());
    }

    bool carry_out(const fault& f, node_id id) {
        if (f.kind == fault_kind::intrude)
            return fleet_.intrude(static_cast<stranger_kind>(f.by), fleet_.at(std::max(id, node_id(1))));
        fleet_.move_all(f.lasts);
        return true;
    }

    const raft::core* core_at(node_id id) const { return fleet_.node_at(id) ? fleet_.node_at(id)->core() : nullptr; }
    /// The number of a machine whose node leads, or no_node.
    node_id leader() const {
        for (const machine* m : fleet_.listed())
            if (core_at(m->id()) && core_at(m->id())->state_role() == raft::role::leader) return m->id();
        return no_node;
    }

    void settle() {
        time_point quiet_since = w_.now();
        time_point remedy_at = w_.now() + patience;
        while (!w_.failed() && w_.now() - quiet_since < quiet_for) {
            w_.run_until(w_.now() + look_every);
            for (machine* m : fleet_.listed()) write_own_file(*m);
            const std::string why = stuck();
            if (why.empty()) continue;
            quiet_since = w_.now();
            if (w_.now() >= plan_.end() + what_.calm)
                w_.fail(exit_class::liveness, "not settled: " + why + standings(), "not settled: " + why);
            if (w_.now() < remedy_at) continue;
            remedy_at = w_.now() + patience;
            remove_orphans();
            clear_survivors();
        }
    }

    /// A volume that was lost while its name changed leaves a member whose address nobody takes.
    void remove_orphans() {
        if (leader() == no_node) return;
        const raft::configuration_at present = core_at(leader())->configuration();
        if (present.index == log_index{}) return;
        for (const auto& listed : present.value.members) {
            const auto has_name = [&](const machine* m) { return fleet_.name_of(m->id()) == listed.second.address; };
            if (holds_key(fleet_.volumes(), listed.second.key) || std::ranges::any_of(fleet_.listed(), has_name))
                continue;
            fleet_.node_at(leader())->change_members({member_change::what::remove, listed.first}, patience,
                                                     [](const change_result&) {});
        }
    }

    /// A node leaves its cluster if most of the voters that it knows have lost their volumes.
    void clear_survivors() {
        const std::vector<volume_view> volumes = fleet_.volumes();
        for (const volume_view& one : volumes) {
            const raft::core* const core = core_at(one.machine);
            const bool has_logged = core && core->configuration().index != log_index{};
            const auto members = has_logged ? core->configuration().value : one.members;
            if (members && !hold_majority(volumes, *members)) fleet_.wipe(fleet_.at(one.machine), look_every);
        }
    }

    static std::string file_of(const machine& m) { return "of " + std::to_string(m.id().value); }
    static bool has_file(machine& m, const machine& author) {
        return m.disk().find(std::string(fleet::root_path) + "/" + file_of(author)) != nullptr;
    }
    static void write_own_file(machine& m) {
        if (has_file(m, m)) return;
        const auto top = m.disk().open_directory(sim_disk::user, fleet::root_path).value();
        m.disk().close(m.disk().open_file(sim_disk::user, top, file_of(m), open_mode::create_new, 0644).value());
        m.disk().close(top);
    }

    std::string stuck() const {
        if (fleet_.has_stranger()) return "a stranger is at work";
        const std::ptrdiff_t voters = what_.nodes >= 5 ? 5 : what_.nodes >= 3 ? 3 : 1;
        for (machine* m : fleet_.listed()) {
            if (!core_at(m->id())) return "a node has no cluster";
            const node_status s = fleet_.node_at(m->id())->status();
            if (s.state_kind != node_state::ready || s.leader == no_node) return "a node does not work";
            if (s.members.list.size() != what_.nodes) return "the members are not the machines";
            if (std::ranges::count(s.members.list, true, &member_status::voter) < voters) return "a vote is missing";
            const raft::configuration_at stored = core_at(m->id())->committed_configuration();
            const auto own = stored.value.members.find(s.id);
            if (own == stored.value.members.end() ||
                (what_.nodes > 1 && own->second.address != fleet_.name_of(m->id())))
                return "a member is not listed under its name";
            if (!std::ranges::all_of(fleet_.listed(), [m](const machine* author) { return has_file(*m, *author); }))
                return "a file has not arrived";
        }
        return {};
    }

    std::string standings() const {
        std::string text;
        for (const machine* m : fleet_.listed()) {
            if (!m->running()) continue;
            const node_status s = fleet_.node_at(m->id())->status();
            text += "; machine " + std::to_string(m->id().value) + " is " + node_text(s.id) + ", " + s.state;
            if (!s.waiting_for.empty()) text += ", and waits for " + s.waiting_for;
        }
        return text;
    }

    run_result outcome() const {
        run_result r;
        if (w_.failed()) r.outcome = *w_.failed();
        r.judged = w_.judgements();
        r.trace_hash = w_.trace_hash();
        r.events = w_.events_executed();
        r.virtual_time = w_.now().time_since_epoch();
        r.faults = plan_.counts();
        r.elections = terms_.size();
        r.committed = committed_.value;
        r.settled = std::max(w_.now(), plan_.end()) - plan_.end();
        r.probes = probes_.counts();
        for (const machine* m : fleet_.listed()) r.wiped += m->counts().wiped;
        return r;
    }

    const scenario what_;
    const run_hooks hooks_;
    world w_{what_.seed};
    links links_{w_, what_.tuned.links};
    sim_network network_{w_, links_, what_.tuned.network};
    probe_counter probes_;
    fleet fleet_{w_, links_, network_, what_, hooks_};
    fault_plan plan_{w_, links_, network_, nullptr, fleet_.listed(), what_.faults};
    std::optional<state_trace> states_;
    std::list<files_trace> files_;
    log_index committed_;
    std::set<term> terms_;      ///< of the applied entries
    bool has_applied_ = false;  ///< in the present event
};

}  // namespace lockstep::sim
