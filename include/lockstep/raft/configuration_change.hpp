// The steps from one configuration to the next, as pure functions. Voters change only through a joint configuration,
// in which each decision needs a majority of the old voters and of the new ones. Source: Ongaro 4.3.
#pragma once

#include <lockstep/raft/configuration.hpp>

#include <optional>

namespace lockstep::raft {

/// Returns the configuration that follows `present` on the way to `next`: `next` itself if the voters stay, and
/// otherwise the joint configuration of both.
///
/// Returns nothing if the step is illegal: either configuration is joint, `next` is not valid, a present voter is no
/// member of `next` or has another disk there, a removed id returns, a kind changes, or the highest id or the
/// log format falls.
inline std::optional<configuration> begin_change(const configuration& present, configuration next) {
    if (present.is_joint() || next.is_joint() || next.highest < present.highest) return std::nullopt;
    for (const auto& member : next.members)
        if (present.has_removed(member.first)) return std::nullopt;
    if (next.log_format < present.log_format) return std::nullopt;
    for (const auto& [node, member] : present.members)
        if (next.members.contains(node) && !next.is_of_kind(node, member.kind)) return std::nullopt;
    if (next.voters != present.voters) next.outgoing = present.voters;
    if (!is_valid(next)) return std::nullopt;
    return next;
}

/// Returns the configuration that ends `joint`, or nothing if that is not joint. Voters that were only outgoing become
/// learners.
inline std::optional<configuration> end_change(configuration joint) {
    if (!joint.is_joint()) return std::nullopt;
    joint.outgoing.clear();
    return joint;
}

}  // namespace lockstep::raft
