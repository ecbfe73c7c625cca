// Which voters the leader can count on.
#pragma once

#include <lockstep/member/member_progress.hpp>
#include <lockstep/raft/configuration.hpp>

#include <vector>

namespace lockstep::detail {

/// The voters of the set that do not answer, or answer with a disk that does not vote.
inline std::vector<node_id> absent(const raft::voter_set& voters, const progress_map& progress) {
    std::vector<node_id> nodes;
    for (const auto& [node, disk] : voters)
        if (const auto p = progress.find(node); p == progress.end() || !p->second.answers || p->second.disk != disk)
            nodes.push_back(node);
    return nodes;
}

inline bool has_majority(const raft::voter_set& voters, const progress_map& progress) {
    return 2 * absent(voters, progress).size() < voters.size();
}

}  // namespace lockstep::detail
