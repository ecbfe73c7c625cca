// Decides whether a member has the role that it is meant to have, or still waits for its vote. Pure functions.
#pragma once

#include <lockstep/cluster/member/changes/next_move.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <cstddef>
#include <string>

namespace lockstep {

/// Whether learners get votes by themselves, once the nodes of all `listed_names` have joined and caught up.
inline bool has_free_votes(const raft::configuration& c, std::size_t listed_names) {
    const auto candidates = static_cast<std::size_t>(std::ranges::count_if(c.members, [&](const auto& member) {
        const raft::member_record& record = member.second;
        return c.voters.contains(member.first) ||
               (record.goal == raft::member_goal::automatic && record.replaces == no_node);
    }));
    return std::ranges::any_of(automatic_voter_counts, [&](std::size_t count) {
        return c.voters.size() < count && count <= std::max(candidates, listed_names);
    });
}

/// The end of the sentence "this node waits for …", or an empty string. `c` is the committed configuration.
inline std::string awaited_role(const raft::configuration& c, node_id node, disk_id disk, std::size_t listed_names) {
    if (!c.members.contains(node)) return "its admission";
    const raft::member_record& own = c.members.at(node);
    if (own.goal == raft::member_goal::gone) return "its removal";
    if (own.kind == member_kind::reader) return {};
    if (own.joining) return "its first copy";
    if (own.goal == raft::member_goal::learner) return {};
    // During a joint change, the former voters still need a majority of their own.
    if (c.is_voter(node, disk) && (!c.is_joint() || c.outgoing.contains(node))) return {};
    const bool is_to_vote = c.is_voter(node) || own.goal == raft::member_goal::voter || own.replaces != no_node ||
                            own.kind == member_kind::witness || has_free_votes(c, listed_names);
    return is_to_vote ? "its vote" : "";
}

}  // namespace lockstep
