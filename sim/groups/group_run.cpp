// The only translation unit that instantiates simulated hosts. To `cluster`, the first group is the whole cluster.
#include <sim/groups/group_run.hpp>

#include <sim/core/cluster.hpp>
#include <sim/groups/group_clients.hpp>
#include <sim/groups/group_operator.hpp>
#include <sim/groups/host_faults.hpp>
#include <sim/groups/host_operator.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sim {
namespace {

class host_cluster final : public cluster<host_program> {
public:
    host_cluster(const scenario& what, const run_hooks& hooks) : cluster(what, hooks) {
        for (const auto& m : machines()) {
            watches_.try_emplace(m->id(), w_, *m, what_.tuned, faults_->log());
            m->set_watch([this, host = m->id()](machine_event e) {
                for (const auto& [group, plan] : planner_.all()) plan.watch->befell(host, e);
            });
        }
        faults_->set_members(std::bind_front(&host_cluster::carry_out, this));
    }

private:
    machine& at(node_id host) const { return *machines().at(host.value - 1); }

    bool carry_out(const fault& f, node_id host) {
        if (f.kind == fault_kind::hand_over) return hosts_.stop(host, f.lasts);
        if (f.kind == fault_kind::unlist_host)
            return hosts_.unlist(host, node_id(static_cast<std::uint64_t>(f.by)), f.lasts);
        if (f.kind < fault_kind::wipe_host) return operator_.carry_out(f, host);
        host_faults_.carry_out(f, watches_.at(host));
        return false;  // counted when it takes effect
    }

    std::shared_ptr<host_program> make_program(machine& m, node_system& s) override {
        auto program = std::make_shared<host_program>(what_, s, watches_.at(m.id()), hosts_.list_for(m.id()));
        host_program& p = *program;
        p.watch.process_begins();
        p.workers.job_begins = [this, &p](group_id group, lane l) {
            p.watch.group_at_work = group;
            cues().job_begins(p.id(), l);
        };
        p.observer.tell = [this, &p](const report& r) {
            if (p.system.who->alive && r.text.contains(" is damaged (")) p.watch.damage_noticed();
            hear(p, r);
        };
        p.host.start([this, &p](const start_result& r) {
            p.watch.room().start_ended(r.code);
            if (r.code) return hear(p, {report::level::fatal, "does not start: " + r.text + ": " + r.code.message()});
            hosts_.started(p, !p.watch.has_started());
            p.watch.host_started(p.host.parts().log);
            p.host.inner_log().before_read = std::bind_front(&host_cluster::before_read, this, std::ref(p));
            list_groups(p);
        });
        return program;
    }

    void before_read(host_program& p, log_index from, log_index to) {
        if (!p.system.who->alive) return;
        const std::optional<group_id> group = p.watch.group_that_reads;
        const damage_finder reader = !group                            ? damage_finder::cleaner
                                     : site_.serving({p.id(), *group}) ? damage_finder::running_member
                                                                       : damage_finder::starting_member;
        host_faults_.before_read(p.watch, reader, from, to);
    }

    void list_groups(host_program& p) {
        p.host.groups([this, &p](error_code error, const std::vector<stored_group>& all) {
            if (error) return list_groups(p);
            p.watch.listed(all);
            p.has_listed = true;
            operator_.attend(p);
        });
    }

    /// A fatal report ends the process.
    void hear(host_program& p, const report& r) {
        if (!p.system.who->alive || p.is_ending) return;
        p.is_ending = r.severity == report::level::fatal;
        if (p.is_ending) {
            p.watch.room().stopped(p.host.failure());
            p.system.runtime.post([&p] { p.shut_down(); });
        }
        reported(at(p.id()), p.system.who, r);
    }
    bool is_meant_to_stop(machine& m, const std::string& why) override {
        if (!watches_.at(m.id()).explains_stop(why)) return false;
        begin_anew(m);
        return true;
    }
    void hear_member(group_place place, report r) {
        if (r.severity == report::level::fatal) r.severity = report::level::error;
        r.text = lockstep::detail::group_text(place.group) + ": " + r.text;
        hear(*program_of(place.host), r);
    }

    void watch(hosted_member& m) {
        group_watch& group = m.watch.group;
        const node_id id = m.watch.id;
        group.made(id, m.watch.host.box(), [&m] { return m.group.node().core(); });
        m.watch.stored().bytes.share_with([&group, id](const durable_write& write) { group.persisted(id, write); });
        // counted_commands compares the states.
        m.group.node().on_installed = [this, &group, id](log_position position) {
            ++installed_;
            group.tell([&](observations& seen) { seen.installed(id, position, 0); });
        };
        m.group.node().on_applied = [this, &group, id,
                                     is_traced = m.watch.place.group == first_group](const raft::entry& e) {
            group.tell([&](observations& seen) { is_traced ? applied(id, e, 0) : seen.applied(id, e, 0); });
        };
    }

    // --- the phases of a run -----------------------------------------------------------------------------------------

    void begin_workload() override { clients_.start(); }
    void end_workload() override {
        for (auto& [host, checkers] : watches_) checkers.give_room();
    }

    /// The groups without a stopped or stalled member must settle first, unless stalled machines hold all workers of a host.
    std::string stuck() override {
        std::string why;
        bool has_troubled = false;
        for (const auto& [group, plan] : planner_.all()) {
            if (operator_.is_troubled(group)) has_troubled = true;
            else if (std::string own = unsettled(group, plan); !own.empty()) why = std::move(own);
        }
        if (!has_troubled) return why;
        const auto is_blocked = [this](const auto& m) {
            return m->running() && program_of(m->id())->workers.is_blocked();
        };
        if (!why.empty() && std::ranges::none_of(machines(), is_blocked)) return why + ", beside a troubled group";
        operator_.end_troubles();
        return "a group is troubled";
    }

    std::string unsettled(group_id group, const planned_group& plan) {
        if (!plan.moves.empty() || plan.absent != no_node) return "a move is not done";
        if (plan.is_changing()) return "an erasure is not done";
        if (!plan.has_all_votes()) return "a member does not get its vote back";
        if (plan.watch->commands().awaits_timer()) return "a timer does not fire";
        std::string why;
        for (const auto& [host, seat] : plan.seats) {
            if (seat.is_replaced) return "a member does not hear of its removal";
            hosted_member* const m = site_.serving({host, group});
            if (!m) return "a member is down";
            m->watch.throws_at.reset();
            if (!m->has_served || m->pending_calls != 0) why = "calls do not end";
            if (!m->has_served && m->pending_calls == 0) clients_.probe(*m);
        }
        return why;
    }

    void before_end() override {
        for (auto& [host, checkers] : watches_) {
            // With tiny pieces and a slow disk, cleaning goes on after the groups have settled.
            w_.run_until([&] { return checkers.space().is_cleaned(checkers.log_file_bytes()); }, w_.now() + what_.calm);
            checkers.space().check_at_rest(checkers.log_file_bytes());
        }
        for (const auto& [group, plan] : planner_.all())
            for (const auto& [host, seat] : plan.seats)
                if (group != first_group && seat.member.value == what_.tuned.preferred_leader)
                    leaders_.await_leader(seat.member,
                                          std::bind_front(&host_cluster::leads, this, group_place{host, group}));
    }
    bool leads(group_place place) const {
        const hosted_member* const m = site_.serving(place);
        return m && m->group.node().core() && m->group.node().core()->state_role() == raft::role::leader;
    }

    std::string standings() override {
        std::string text;
        for (const auto& [group, plan] : planner_.all()) {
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
        for (std::size_t k = 0; k < fault_kind_count; ++k) r.faults[k] += host_faults_.counts()[k];
    }

    const host_site site_{[this](node_id host) { return program_of(host); }};
    std::map<node_id, host_watch> watches_;
    group_clients clients_{w_, what_, site_};
    group_planner planner_{w_, what_, consensus(), cues()};
    host_operator hosts_{w_, what_, site_};
    host_faults host_faults_{w_, *faults_, planner_};
    group_operator operator_{w_,
                             what_,
                             site_,
                             planner_,
                             std::bind_front(&host_cluster::watch, this),
                             std::bind_front(&host_cluster::hear_member, this)};
    leaders_settle leaders_{w_, [this](node_id) { return w_.now(); }};  ///< of the neighbours
    std::uint64_t installed_ = 0;
};

}  // namespace

run_result simulate_groups(const scenario& what, const run_hooks& hooks) { return host_cluster(what, hooks).run(); }

}  // namespace lockstep::sim
