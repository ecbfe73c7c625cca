// Decides how the members of a cluster change. A request only writes goals (grant.hpp); next_move() turns
// them into moves: add a learner, change the voters in one joint step, drop a learner. Every leader runs these pure
// functions, so a change goes on after any crash.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/cluster/member/changes/member_progress.hpp>
#include <lockstep/raft/configuration.hpp>

#include <array>
#include <cstddef>
#include <optional>
#include <string>

namespace lockstep {

/// Learners get votes unasked only to reach one of these counts. An even number of voters survives no more failures
/// than the odd number below it.
inline constexpr std::array<std::size_t, 2> automatic_voter_counts{5, 3};

struct member_move {
    std::optional<raft::configuration> next;
    /// Without `next`: the end of the sentence "the change waits for …", or empty if no change is in progress.
    std::string waits_for;
};

/// Precondition: `present` is committed and not joint.
LOCKSTEP_DECL member_move next_move(const raft::configuration& present, const progress_map& progress);

/// Whether a learner is to be dropped, which needs the voters' audits.
LOCKSTEP_DECL bool awaits_drop(const raft::configuration& present);

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/member/changes/impl/next_move.ipp>
#endif
