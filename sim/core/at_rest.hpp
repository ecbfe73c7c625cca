// What a node must show once its cluster has settled: every queue is empty, and every member is known. A count that has
// drifted, or a report that was lost for good, often changes nothing else until much later.
#pragma once

#include <sim/members/census.hpp>

#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <string>

namespace lockstep::sim {

/// Empty if the core holds no entry for its disk, its peers or its state machine.
inline std::string why_core_works(const raft::core& core) {
    if (core.uncommitted_bytes() != 0) return "a core counts uncommitted bytes";
    return core.applying_bytes() != 0 ? "a core counts unapplied bytes" : "";
}

/// Empty if the node `self` lists the committed members, and has heard from each data member whom it follows.
inline std::string why_members_unknown(node_id self, const members_status& shown, const census& members,
                                       node_id leader) {
    const auto& committed = members.committed().members;
    const auto is_committed = [&](const member_status& m) { return committed.contains(m.id); };
    if (shown.list.size() != committed.size() || !std::ranges::all_of(shown.list, is_committed))
        return "a node lists other members";
    if (!members.has_data(self)) return {};
    for (const member_status& m : shown.list) {
        if (!members.is_present(m.id) || !members.has_data(m.id)) continue;
        if (m.follows != leader) return "a node does not know whom a member follows";
        if (m.joining) return "a node takes a member for a newcomer";
    }
    return {};
}

}  // namespace lockstep::sim
