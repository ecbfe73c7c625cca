// Which voters the leader can count on.
#pragma once

#include <lockstep/cluster/member/changes/member_progress.hpp>
#include <lockstep/raft/configuration.hpp>

#include <vector>

namespace lockstep::detail {

/// The voters of the set that do not answer, or answer with a disk that hangs or does not vote.
inline std::vector<node_id> absent(const raft::voter_set& voters, const progress_map& progress) {
    std::vector<node_id> nodes;
    for (const auto& [node, disk] : voters)
        if (const auto p = progress.find(node);
            p == progress.end() || !p->second.answers || p->second.disk != disk || p->second.disk_hangs())
            nodes.push_back(node);
    return nodes;
}

inline bool has_majority(const raft::voter_set& voters, const progress_map& progress) {
    return 2 * absent(voters, progress).size() < voters.size();
}

/// The voters of the set that are absent, or have not stored the present configuration. A node answers even if its
/// disk is dead, so only a stored entry shows that it can store the next one.
inline std::vector<node_id> unproven(const raft::voter_set& voters, progress_map progress) {
    std::erase_if(progress, [](const auto& member) { return !member.second.stored; });
    return absent(voters, progress);
}

/// Beside a single data voter, the witness would only be one more machine that must not fail.
inline void drop_idle_witness(const raft::configuration& c, raft::voter_set& voters) {
    if (c.count(member_kind::data, voters) >= 2) return;
    std::erase_if(voters, [&](const auto& voter) { return c.is_of_kind(voter.first, member_kind::witness); });
}

}  // namespace lockstep::detail
