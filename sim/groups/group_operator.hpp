// Simulates the program around each host. It starts, ends, moves, promotes and erases members until the hosts follow the
// plan of each group. The faults of groups change those plans, or trouble one member.
#pragma once

#include <sim/groups/group_planner.hpp>
#include <sim/groups/host_program.hpp>
#include <sim/groups/older_log_guard.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class group_operator {
public:
    using phase = hosted_member::phase;

    /// `made` gets each new member before its start. `reported` gets its reports; a refused start is a fatal one.
    group_operator(world& w, const scenario& what, const host_site& site, group_planner& planner,
                   std::function<void(hosted_member&)> made, std::function<void(group_place, const report&)> reported)
        : world_(w), what_(what), site_(site), planner_(planner), made_(std::move(made)),
          reported_(std::move(reported)), random_(w.fork("group operator")), omissions_(w.fork("omitted founders")) {}
    group_operator(const group_operator&) = delete;
    group_operator& operator=(const group_operator&) = delete;

    /// Call once a host has started. Goes on until its process ends.
    void attend(host_program& p) {
        for (const auto& [group, plan] : planner_.all()) follow_plan(p, group);
        p.watch.space().check(p.watch.log_file_bytes());
        world_.after(look_every, trace_kind::user, p.system.who, 0, [this, &p] { attend(p); });
    }

    /// Returns whether the fault has an effect.
    bool carry_out(const fault& f, node_id host) {
        host_program* const p = host == no_node ? nullptr : site_.open(host);
        const group_place place{host,
                                f.by == 0 && p ? p->watch.group_at_work : group_id(static_cast<std::uint64_t>(f.by))};
        if (!planner_.all().contains(place.group)) return false;
        if (f.kind == fault_kind::erase_group) return dissolve(place.group, f.lasts);
        if (f.kind == fault_kind::move_group) return planner_.move(place);
        if (f.kind == fault_kind::desert_group) return planner_.desert(place);
        hosted_member* const m = p ? p->find(place.group) : nullptr;
        if (!m || !planner_.of(place.group).seats.contains(host)) return false;
        if (f.kind == fault_kind::fail_group) {
            m->watch.throws_at = static_cast<throw_site>(random_.below(throw_site_count));
        } else {
            const time_point until = world_.now() + f.lasts;
            troubles_[place] = {f.kind, until < time_point(what_.faulty) ? until : never};
            // A hand-over would let the work end first.
            if (f.kind == fault_kind::stop_group && f.by == 0) end(*p, *m);
            else follow_plan_soon(place);
        }
        return true;
    }

    /// A stop or a stall that outlasts the faults goes on until end_troubles().
    bool is_troubled(group_id group) const {
        return std::ranges::any_of(troubles_,
                                   [&](const auto& t) { return t.first.group == group && t.second.until == never; });
    }
    void end_troubles() { troubles_.clear(); }

private:
    static constexpr duration look_every = std::chrono::milliseconds(50);
    static constexpr duration restart_pause = std::chrono::milliseconds(500);
    static constexpr duration change_timeout = std::chrono::seconds(1);

    struct trouble {
        fault_kind kind{};
        time_point until{};
    };

    bool suffers(group_place place, fault_kind kind) const {
        const auto t = troubles_.find(place);
        return t != troubles_.end() && t->second.kind == kind && world_.now() < t->second.until;
    }

    bool dissolve(group_id group, duration pause) {
        if (!planner_.dissolve(group, pause)) return false;
        for (const node_id host : planner_.of(group).to_erase) follow_plan_soon({host, group});
        return true;
    }

    // --- one host ----------------------------------------------------------------------------------------------------

    void follow_plan_soon(group_place place) {
        if (host_program* const p = site_.open(place.host))
            p->system.runtime.post([this, p, place] { follow_plan(*p, place.group); });
    }

    void follow_plan(host_program& p, group_id group) {
        if (!site_.open(p.id())) return;
        const group_place place{p.id(), group};
        planner_.advance(group);
        const planned_group& plan = planner_.of(group);
        if (plan.seats.contains(p.id())) look_at_damage(p, group);
        if (p.is_stopping || !suffers(place, fault_kind::stall_group)) p.workers.resume(group);
        else if (site_.serving(place)) p.workers.stall(group);

        const bool should_run = !p.is_stopping && plan.seats.contains(p.id()) && plan.absent != p.id() &&
                                !suffers(place, fault_kind::stop_group) &&
                                !p.watch.room().is(full_hosts::phase::clearing);
        if (hosted_member* const m = p.find(group)) {
            if (!should_run) stop(p, *m);
            else if (m->is == phase::running) change_members(*m);
        } else if (plan.to_erase.contains(p.id())) {
            erase(p, group);
        } else if (should_run && world_.now() >= plan.seats.at(p.id()).starts_at && !p.host.refusal_of(group).code) {
            start(p, group);
        }
    }

    void look_at_damage(host_program& p, group_id group) {
        const planned_group& plan = planner_.of(group);
        record_damage& damage = p.watch.of(group).bytes.damage();
        if (damage.exists()) damage.look(p.host.parts().log.describe(group));
        if (!damage.exists()) plan.watch->damage_ended(plan.member_on(p.id()));
    }

    cluster_options options_of(group_place place) const {
        const group_plan& plan = planner_.of(place.group);
        cluster_options o = cluster_options_of(what_.tuned);
        o.id = plan.seats.at(place.host).member;
        o.may_found = plan.seats.at(place.host).may_found;
        o.state_moved = plan.seats.at(place.host).state_moved;
        o.founders = plan.founders;
        o.preferred_leader =
            place.group == first_group ? leader_preferred_by(what_.tuned, o.id) : node_id(what_.tuned.preferred_leader);
        return o;
    }

    void start(host_program& p, group_id group) {
        const group_place place{p.id(), group};
        planned_group& plan = planner_.of(group);
        const group_plan::seat& seat = plan.seats.at(p.id());
        member_watch& watch =
            p.workers.watches.emplace(group, member_watch{world_, place, p.watch, *plan.watch, seat.member})
                .first->second;
        watch.ballast_until = time_point(what_.tuned.hosts.ballast);
        watch.stored().erasure.member_starts();
        watch.stored().bytes.damage().start_begins();
        cluster_options options = options_of(place);
        const bool omits_founders = !options.may_found && omissions_.one_in(4);
        if (omits_founders) options.founders.clear();
        p.members.try_emplace(group, p.host, p.system.file_system, watch, options, what_.tuned);
        hosted_member& m = p.members.at(group);
        m.observer.tell = [this, &p, &m](const report& r) { hear(p, m, r); };
        made_(m);
        if (seat.has_older_log) guard_older_log(watch, p.host.parts().log.describe(group).last_index);
        m.group.start([this, &p, &m, &plan, omits_founders](const start_result& r) {
            // Only a member that has joined its group can do without the list. The others try again.
            if (r.code == errc::wrong_cluster && omits_founders) return end(p, m);
            if (r.code)
                return hear(p, m, {report::level::fatal, "does not start: " + r.text + ": " + r.code.message()});
            m.watch.stored().bytes.damage().start_succeeded();
            if (m.is == phase::starting) m.is = phase::running;
            if (!plan.seats.contains(p.id())) return;
            plan.seats.at(p.id()).may_found = false;
            plan.seats.at(p.id()).state_moved = false;
        });
    }

    void hear(host_program& p, hosted_member& m, const report& r) {
        if (!p.system.who->alive || p.is_ending) return;
        const group_place place = m.watch.place;
        reported_(place, r);
        if (r.severity != report::level::fatal) return m.watch.failures.warned(r.text);
        group_plan& plan = planner_.of(place.group);
        m.watch.stopped(r.text, plan.is_leaving(place.host));
        if (r.text.contains(removal_words)) plan.vacate(place.host);
        if (plan.seats.contains(place.host))
            plan.seats.at(place.host).starts_at = world_.now() + (random_.one_in(2) ? restart_pause : duration());
        end(p, m);
    }

    /// Like async_stop(), or like the destructor of a `cluster`.
    void stop(host_program& p, hosted_member& m) {
        if (m.is == phase::handing_over) return;
        if (m.is != phase::running || random_.one_in(2)) return end(p, m);
        m.is = phase::handing_over;
        m.group.node().hand_over([this, &p, &m] { end(p, m); });
    }

    /// May be called inside a function of the member.
    void end(host_program& p, hosted_member& m) {
        if (std::exchange(m.is, phase::ending) == phase::ending) return;
        auto ended = [this, &p, place = m.watch.place] {
            LOCKSTEP_ASSERT(p.members.at(place.group).pending_calls == 0);
            LOCKSTEP_ASSERT(!p.workers.has_job_of(place.group));
            p.host.erase(place.group, [](error_code error) { LOCKSTEP_ASSERT(error == errc::busy); });
            planner_.of(place.group).watch->ended(p.members.at(place.group).watch.id);
            p.members.erase(place.group);
            LOCKSTEP_ASSERT(!p.host.parts().starts.is_inside(place.group) &&
                            !p.host.parts().catch_ups.is_inside(place.group));
            p.workers.watches.erase(place.group);
            follow_plan_soon(place);
        };
        p.system.runtime.post([&m, ended] { m.group.end(ended); });
    }

    /// The next look repeats an erasure that has failed, and gets `busy` during one that runs.
    void erase(host_program& p, group_id group) {
        if (!p.host.refusal_of(group).code) p.watch.admitted(group, p.host.parts().log);
        p.watch.of(group).erasure.erasure_begins();
        p.host.erase(group, [this, &p, group](error_code error) {
            p.watch.room().erasure_ended(error);
            if (error) return;
            p.watch.erased(group, p.host.parts().log);
            planner_.of(group).to_erase.erase(p.id());
        });
    }

    // --- changes of members ------------------------------------------------------------------------------------------

    void change_members(hosted_member& m) {
        const node_id host = m.watch.place.host;
        planned_group& plan = planner_.of(m.watch.place.group);
        const bool has_joined = m.group.node().core() != nullptr;
        if (plan.seats.at(host).is_replaced && !has_joined) return plan.vacate(host);  // nobody tells it
        if (!has_joined || world_.now() < plan.next_step_at) return;
        if (plan.moves.empty() && plan.lacks_vote(host)) ask_for_vote(m, plan);
        else if (!plan.moves.empty() && random_.one_in(plan.seats.size())) ask_for_move(m, plan);
    }

    void ask_for_vote(hosted_member& m, group_plan& plan) {
        plan.next_step_at = world_.now() + change_timeout;
        m.group.node().change_members({member_change::what::promote, m.watch.id}, change_timeout,
                                      [](const change_result&) {});
    }

    void ask_for_move(hosted_member& m, group_plan& plan) {
        plan.next_step_at = world_.now() + change_timeout;
        const group_plan::member_move move = plan.moves.front();
        const member_change change{.kind = member_change::what::replace,
                                   .node = move.newcomer,
                                   .address = on_host(move.to),
                                   .replaces = move.old};
        const bool erases_at_once = plan.absent == no_node ? random_.one_in(2) : plan.absent != move.from;
        m.group.node().change_members(change, change_timeout, [&plan, move, erases_at_once](const change_result& r) {
            const bool is_awaited = !plan.moves.empty() && plan.moves.front().newcomer == move.newcomer;
            if (r.outcome == change_result::what::done && is_awaited) plan.end_move(erases_at_once);
        });
    }

    world& world_;
    const scenario& what_;
    const host_site& site_;
    group_planner& planner_;
    std::function<void(hosted_member&)> made_;
    std::function<void(group_place, const report&)> reported_;
    random_generator random_;
    random_generator omissions_;  ///< of the option `founders`
    std::map<group_place, trouble> troubles_;
};

}  // namespace lockstep::sim
