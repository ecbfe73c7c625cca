// Finds the events that lead from one cluster_status to the next. So a reader that follows them cannot drift from it.
#pragma once

#include <lockstep/cluster/node/cluster_events.hpp>
#include <lockstep/cluster/node/cluster_status.hpp>

#include <vector>

namespace lockstep {
namespace detail {

inline const member_info* find_member(const cluster_status& status, node_id id) {
    for (const member_info& m : status.members)
        if (m.id == id) return &m;
    return nullptr;
}

inline void add_member_events(const cluster_status& before, const cluster_status& now,
                              std::vector<cluster_event>& events) {
    using enum cluster_event::kind;
    for (const member_info& m : now.members) {
        const member_info* const was = find_member(before, m.id);
        if (!was) events.push_back({member_added, m.id, now.term, now.applied, m.votes});
        else if (m.votes != was->votes) events.push_back({role_changed, m.id, now.term, now.applied, m.votes});
        if (m.id != now.id && m.reachable != (was && was->reachable))
            events.push_back({m.reachable ? peer_up : peer_down, m.id, now.term, now.applied});
    }
    for (const member_info& m : before.members) {
        if (find_member(now, m.id)) continue;
        if (m.id != now.id && m.reachable) events.push_back({peer_down, m.id, now.term, now.applied});
        events.push_back({member_removed, m.id, now.term, now.applied});
    }
}

}  // namespace detail

/// A node that leads again in a later term is a new leader. Members come first, so that a leader is a known member.
inline std::vector<cluster_event> events_between(const cluster_status& before, const cluster_status& now) {
    using enum cluster_event::kind;
    std::vector<cluster_event> events;
    detail::add_member_events(before, now, events);
    if (now.leader != before.leader || now.term != before.term)
        events.push_back({leader_changed, now.leader, now.term, now.applied});
    if (now.snapshot != before.snapshot) events.push_back({snapshot_saved, now.id, now.term, now.snapshot});
    if (now.installs != before.installs) events.push_back({snapshot_installed, now.id, now.term, now.snapshot});
    if (now.version != before.version)
        events.push_back({version_reached, now.id, now.term, now.applied, /*votes=*/false, now.version});
    if (now.diverged != before.diverged) events.push_back({diverged, now.id, now.term, now.diverged});
    return events;
}

}  // namespace lockstep
