// The only translation unit that instantiates simulated hosts. To `cluster`, the watched group is the whole cluster. So
// its members start and end only with the processes of their hosts.
#include <sim/groups/group_run.hpp>

#include <sim/cluster.hpp>
#include <sim/groups/group_clients.hpp>
#include <sim/groups/group_operator.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace lockstep::sim {
namespace {

class host_cluster final : public cluster<host_program> {
public:
    host_cluster(const scenario& what, const run_hooks& hooks) : cluster(what, hooks) {
        for (const auto& m : machines()) watches_.try_emplace(m->id(), w_, *m, what_.tuned);
        watch_logs(lockstep::detail::group_path(host_path, watched_group));
        faults_->set_members(std::bind_front(&group_operator::carry_out, &operator_));
    }

private:
    machine& at(node_id host) const { return *machines().at(host.value - 1); }

    std::shared_ptr<host_program> make_program(machine& m, node_system& s) override {
        auto program = std::make_shared<host_program>(what_, s, watches_.at(m.id()));
        host_program& p = *program;
        p.watch.of(watched_group).bytes.share_with(s.runtime.ledger());
        p.observer.tell = [this, &p](const report& r) { hear(p, r); };
        p.host.start([this, &p](const start_result& r) {
            if (r.code) return hear(p, {report::level::fatal, "does not start: " + r.text + ": " + r.code.message()});
            p.watch.host_started(p.host.parts().log);
            operator_.attend(p);
        });
        return program;
    }

    /// A fatal report ends the process.
    void hear(host_program& p, const report& r) {
        if (!p.system.who->alive || p.is_ending) return;
        p.is_ending = r.severity == report::level::fatal;
        reported(at(p.id()), p.system.who, r);
    }
    void hear_member(group_place place, report r) {
        if (place.group != watched_group && r.severity == report::level::fatal) r.severity = report::level::error;
        r.text = lockstep::detail::group_text(place.group) + ": " + r.text;
        hear(*program_of(place.host), r);
    }

    void watch(hosted_member& m) {
        const group_place place = m.watch.place;
        m.group.node().on_installed = [this, place](log_position position) {
            ++installed_;
            if (place.group == watched_group) installed(place.host, position, 0);
        };
        if (place.group != watched_group) return;
        m.watch.taps = program_of(place.host)->system.streams.taps();
        // counted_commands compares the states.
        m.group.node().on_applied = [this, place](const raft::entry& e) { applied(place.host, e, 0); };
    }

    // --- the phases of a run -----------------------------------------------------------------------------------------

    void begin_workload() override { clients_.start(); }
    void end_workload() override {}

    /// The groups without a stopped or stalled member must settle first.
    std::string stuck() override {
        std::string why;
        bool has_troubled = false;
        for (const auto& [group, plan] : operator_.plans()) {
            if (operator_.is_troubled(group)) has_troubled = true;
            else if (std::string own = unsettled(group, plan); !own.empty()) why = std::move(own);
        }
        if (!has_troubled) return why;
        if (!why.empty()) return why + ", beside a troubled group";
        operator_.end_troubles();
        return "a group is troubled";
    }

    std::string unsettled(group_id group, const group_plan& plan) {
        if (plan.is_changing()) return plan.move ? "a move is not done" : "an erasure is not done";
        std::string why;
        for (const auto& [host, seat] : plan.seats) {
            hosted_member* const m = site_.serving({host, group});
            if (!m) return "a member is down";
            m->watch.throws_at.reset();
            if (!m->has_served || m->pending_calls != 0) why = "calls do not end";
            if (!m->has_served && m->pending_calls == 0) clients_.probe(*m);
        }
        return why;
    }

    void before_end() override {
        for (auto& [host, checkers] : watches_) checkers.space().check_at_rest(checkers.log_file_bytes());
        for (const auto& [group, plan] : operator_.plans())
            for (const auto& [host, seat] : plan.seats)
                if (group != watched_group && seat.member.value == what_.tuned.preferred_leader)
                    leaders_.await_leader(seat.member,
                                          std::bind_front(&host_cluster::leads, this, group_place{host, group}));
    }
    bool leads(group_place place) const {
        const hosted_member* const m = site_.serving(place);
        return m && m->group.node().core() && m->group.node().core()->state_role() == raft::role::leader;
    }

    std::string standings() override {
        std::string text;
        for (const auto& [group, plan] : operator_.plans()) {
            if (unsettled(group, plan).empty()) continue;
            for (const auto& [host, seat] : plan.seats) text += standing_at({host, group}) + "; ";
            for (const node_id host : plan.to_erase) text += group_place{host, group}.name() + " is not erased; ";
        }
        return text;
    }
    std::string standing_at(group_place place) const {
        const hosted_member* const m = site_.serving(place);
        if (!m) return place.name() + " is down";
        const cluster_status status = m->group.node().status();
        std::string text = place.name() + " is " + node_text(status.id);
        if (const raft::core* const core = m->group.node().core()) text += ", " + standing_in_words(core);
        return status.waiting_for.empty() ? text : text + ", waits for " + status.waiting_for;
    }

    bool is_answered(std::uint64_t number) const override { return clients_.is_answered(number); }

    void add_to(run_result& r) override {
        r.operations = clients_.calls();
        r.unanswered = clients_.unknown();
        r.installed = installed_;
    }

    const host_site site_{[this](node_id host) { return program_of(host); }};
    std::map<node_id, host_watch> watches_;
    group_clients clients_{w_, what_, site_};
    group_operator operator_{w_, what_, site_, std::bind_front(&host_cluster::watch, this),
                             std::bind_front(&host_cluster::hear_member, this)};
    leaders_settle leaders_{w_, [this](node_id) { return w_.now(); }};  ///< of the neighbours
    std::uint64_t installed_ = 0;
};

}  // namespace

run_result simulate_groups(const scenario& what, const run_hooks& hooks) { return host_cluster(what, hooks).run(); }

}  // namespace lockstep::sim
