// Checks the volumes of machines that share one list of names. At most one of their clusters can commit, and none lists
// the key of a machine that lacks the secret.
// Source: docs/operating/containers.md.
#pragma once

#include <sim/core/world.hpp>

#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

struct volume_view {
    node_id machine;
    public_key key{};
    cluster_id cluster{};                          ///< empty until the node has stored a founding record
    std::optional<raft::configuration> members{};  ///< a founder has none before it admits a node
};

inline bool holds_key(const std::vector<volume_view>& volumes, const public_key& key) {
    return std::ranges::contains(volumes, key, &volume_view::key);
}

/// Whether the volumes hold the keys of a majority of each set of voters.
inline bool hold_majority(const std::vector<volume_view>& volumes, const raft::configuration& c) {
    const auto of = [&](const raft::voter_set& voters) {
        const auto is_there = [&](const auto& voter) { return holds_key(volumes, c.members.at(voter.first).key); };
        return 2 * static_cast<std::size_t>(std::ranges::count_if(voters, is_there)) > voters.size();
    };
    return of(c.voters) && (!c.is_joint() || of(c.outgoing));
}

inline void check_one_cluster(world& w, const std::vector<volume_view>& volumes,
                              const std::set<public_key>& strangers) {
    const volume_view* working = nullptr;
    const auto is_stranger = [&](const auto& member) { return strangers.contains(member.second.key); };
    for (const volume_view& one : volumes) {
        const std::string name = "machine " + std::to_string(one.machine.value);
        if (one.members && std::ranges::any_of(one.members->members, is_stranger))
            w.fail(exit_class::correctness, name + " lists a member that lacks the secret");
        if (one.cluster.empty() || (one.members && !hold_majority(volumes, *one.members))) continue;
        if (working) w.judged(checker_id::one_cluster);
        if (working && working->cluster != one.cluster)
            w.fail(exit_class::correctness, "two clusters can commit: those of machine " +
                                                std::to_string(working->machine.value) + " and of " + name);
        working = &one;
    }
}

}  // namespace lockstep::sim
