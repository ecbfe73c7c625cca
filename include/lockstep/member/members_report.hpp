// Describes the members of a cluster for the operator.
#pragma once

#include <lockstep/member/member_change.hpp>
#include <lockstep/member/membership.hpp>
#include <lockstep/member/node_names.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace lockstep {

/// A line for the log, such as "nodes 1, 2 and 3 vote, and node 4 is a learner".
inline std::string roles_text(const raft::configuration& c) {
    std::vector<node_id> voters;
    std::vector<node_id> learners;
    for (const auto& [node, record] : c.members) (c.voters.contains(node) ? voters : learners).push_back(node);
    const std::string text = nodes_text(voters) + (voters.size() == 1 ? " votes" : " vote");
    if (learners.empty()) return text;
    return text + ", and " + nodes_text(learners) + (learners.size() == 1 ? " is a learner" : " are learners");
}

/// `is_up(node)` says whether a peer is connected.
template <class IsUp>
members_status status_of_members(const membership& members, IsUp is_up) {
    const roster& known = members.known();
    members_status status{{}, known.is_keyed(), 0};
    if (!members.founded()) return status;
    const raft::configuration& c = known.newest();
    for (const auto& [node, record] : c.members) {
        const std::string given = known.address_of(node);
        // A person compares this node's real key with the one that the others list.
        const public_key& key = node == known.own().node && known.is_keyed() ? known.own().key : record.key;
        status.list.push_back({.id = node,
                               .address = given.empty() ? record.address : given,
                               .key = key.empty() ? key_hash{} : hash_of(key),
                               .voter = c.is_voter(node),
                               .counts = members.counts(node),
                               .joining = record.joining,
                               .leaving = record.goal == raft::member_goal::gone,
                               .replaces = record.replaces});
    }
    const auto spare = [&](const raft::voter_set& voters) {
        const auto works = [&](const auto& voter) {
            return members.counts(voter.first) && (voter.first == known.own().node || is_up(voter.first));
        };
        return static_cast<int>(std::ranges::count_if(voters, works)) - static_cast<int>(voters.size() / 2 + 1);
    };
    status.may_fail = c.is_joint() ? std::min(spare(c.voters), spare(c.outgoing)) : spare(c.voters);
    return status;
}

}  // namespace lockstep
