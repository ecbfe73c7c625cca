// Keeps the plan and the checkers of each simulated group. It turns faults into plans, with the remedies of the manual.
// It allows a loss only if each group keeps a sound majority, so any failure to recover is a bug.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/groups/group_cues.hpp>
#include <sim/groups/group_plan.hpp>
#include <sim/groups/group_watch.hpp>

#include <algorithm>
#include <list>
#include <map>
#include <set>
#include <vector>

namespace lockstep::sim {

/// One founding of a group.
struct planned_group : group_plan {
    group_watch* watch = nullptr;
    std::size_t founding = 0;  ///< counts the foundings of all groups

    bool lacks_vote(node_id host) const { return !is_leaving(host) && watch->votes().lacks_vote(member_on(host)); }
    bool has_all_votes() const {
        return std::ranges::none_of(seats, [this](const auto& s) { return lacks_vote(s.first); });
    }
    /// Unlike has_all_votes(), this counts a member that is leaving: its own replacement needs a majority.
    bool can_spare_a_voter() const {
        return std::ranges::none_of(seats, [this](const auto& s) {
            return !s.second.is_replaced && watch->votes().lacks_vote(s.second.member);
        });
    }
    /// Founding happens once, and needs every founder.
    bool is_founded() const {
        const auto has_joined = [this](const peer_address& f) {
            return watch->record().log(f.node).term() != term{} || watch->record().configurations().size() != 0;
        };
        return watch->record().committed().index != log_index{} && std::ranges::all_of(founders, has_joined);
    }
};

/// The members whose state a backup of their host holds, by the founding of their group.
using saved_members = std::map<std::size_t, node_id>;

/// Lifetime: outlives the events of the world.
class group_planner {
public:
    /// `of_first` are the checkers of the first group.
    group_planner(world& w, const scenario& what, consensus_checkers& of_first, cued_faults& cues)
        : world_(w), what_(what), cues_(cues), random_(w.fork("group planner")) {
        add(first_group, group_plan(first_group, what.nodes), of_first);
        for (group_id group(2); group.value <= what.tuned.hosts.groups; ++group) found(group);
    }

    std::map<group_id, planned_group>& all() noexcept { return groups_; }
    planned_group& of(group_id group) { return groups_.at(group); }

    /// Plans the next founding or move of the group, once its previous step has ended.
    void advance(group_id group) {
        planned_group& plan = of(group);
        if (plan.seats.empty() && plan.to_erase.empty() && world_.now() >= plan.next_step_at) return found(group);
        if (plan.absent == no_node) return;
        if (!plan.can_spare_a_voter()) return plan.end_absence();
        if (plan.is_changing()) return;
        if (!plan.to_leave.empty() && move(plan, plan.to_leave.front())) plan.to_leave.pop_front();
        else plan.end_absence();
    }

    // --- faults of a group, which return whether they have an effect ---

    bool dissolve(group_id group, duration pause) {
        group_plan& plan = of(group);
        if (plan.seats.empty()) return false;
        plan.dissolve();
        plan.next_step_at = world_.now() + pause;
        return true;
    }
    bool move(group_place from) { return of(from.group).absent == no_node && move(of(from.group), from.host); }

    /// With two free hosts, the absent member is sometimes replaced too.
    bool desert(group_place place) {
        planned_group& plan = of(place.group);
        if (plan.absent != no_node || !may_move(plan, place.host) || !plan.is_founded()) return false;
        plan.absent = place.host;
        if (plan.seats.size() + 2 <= what_.nodes && random_.one_in(2)) plan.to_leave.push_back(place.host);
        for (const auto& [host, seat] : plan.seats)
            if (host != place.host && !seat.is_replaced) plan.to_leave.push_back(host);
        return true;
    }

    // --- faults of a host ---

    /// Whether the members on `host` may lose their state now.
    bool can_spare(node_id host) const {
        return std::ranges::all_of(groups_,
                                   [&](const auto& group) { return can_spare(group_place{host, group.first}); });
    }
    bool can_spare(group_place place) const {
        const auto [host, group] = place;
        if (what_.nodes < group_plan::neighbour_size || (damaged_ != no_node && damaged_ != host)) return false;
        if (harmed_ != host && !has_recovered()) return false;
        const planned_group& plan = groups_.at(group);
        return !plan.seats.contains(host) || (plan.is_founded() && !plan.is_arriving(host));
    }
    /// `state_moved` is only for a host that has lost nothing.
    bool is_sound(node_id host) const { return damaged_ != host && (harmed_ != host || has_recovered()); }

    saved_members members_on(node_id host) const {
        saved_members saved;
        for (const auto& [group, plan] : groups_)
            if (plan.is_founded() && !plan.is_arriving(host) && !plan.to_erase.contains(host))
                saved[plan.founding] = plan.member_on(host);
        return saved;
    }

    /// The host has only the `saved` members left, which will be promoted. Newcomers replace the others, but a founder
    /// of the first group returns with its id. Precondition: can_spare(host).
    void restored(node_id host, const saved_members& saved, bool is_only_log) {
        harmed_ = host;
        for (auto& [group, plan] : groups_) {
            plan.end_absence();
            if (plan.is_leaving(host)) {
                plan.vacate(host);
                continue;
            }
            const node_id member = plan.member_on(host);
            const bool is_saved = saved.contains(plan.founding) && saved.at(plan.founding) == member;
            plan.watch->lost_writes(member);
            plan.seats.at(host) = {.member = member, .may_found = !is_saved, .has_older_log = is_only_log};
            if (is_saved) plan.to_erase.erase(host);  // a wipe may have come just before
            else if (group == first_group) plan.to_erase.insert(host);
            else plan.begin_move(host, host);
        }
    }
    void copied(node_id host) {
        for (auto& [group, plan] : groups_)
            if (plan.seats.contains(host)) plan.seats.at(host).state_moved = true;
    }
    /// The host may notice the damage at any later time. Precondition: can_spare(place).
    void damaged(group_place place) {
        harmed_ = damaged_ = place.host;
        const planned_group& plan = of(place.group);
        if (plan.seats.contains(place.host)) plan.watch->damaged(plan.member_on(place.host));
    }

private:
    void found(group_id group) {
        const group_plan plan(group, what_.nodes);
        std::vector<node_id> founders;
        for (const peer_address& founder : plan.founders) founders.push_back(founder.node);
        const node_options& o = what_.tuned.node;
        add(group, plan,
            consensus_.emplace_back(world_, founders, o.raft, std::vector<node_id>{}, o.formation_interval));
        consensus_.back().seen().add(group_cues_.emplace_back(world_, watches_.back(), cues_));
    }
    void add(group_id group, const group_plan& plan, consensus_checkers& consensus) {
        group_watch& watch = watches_.emplace_back(world_, group, consensus);
        groups_.insert_or_assign(group, planned_group{plan, &watch, watches_.size()});
    }

    bool has_recovered() const {
        return std::ranges::all_of(groups_, [this](const auto& group) {
            const planned_group& plan = group.second;
            return plan.has_all_votes() && !std::ranges::contains(plan.moves, harmed_, &group_plan::member_move::from);
        });
    }

    bool may_move(const planned_group& plan, node_id from) const {
        return !plan.is_changing() && !plan.is_leaving(from) && plan.seats.size() < what_.nodes && plan.has_all_votes();
    }
    bool move(planned_group& plan, node_id from) {
        if (!may_move(plan, from)) return false;
        node_id to = from;
        while (plan.seats.contains(to)) to = node_id(random_.between(1, what_.nodes));
        plan.begin_move(from, to);
        return true;
    }

    world& world_;
    const scenario& what_;
    cued_faults& cues_;
    random_generator random_;
    std::list<consensus_checkers> consensus_;
    std::list<group_watch> watches_;  ///< also those of earlier foundings
    std::list<group_cues> group_cues_;
    std::map<group_id, planned_group> groups_;
    node_id harmed_;   ///< the last host that has lost something
    node_id damaged_;  ///< the host whose log may hold unnoticed damage
};

}  // namespace lockstep::sim
