// The bounds of an exploration. It covers every behaviour within all of these independent limits, and its
// verdict holds only for them.
#pragma once

#include <sim/explore/member_change.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>

namespace lockstep::sim::explore {

struct bounds {
    std::size_t nodes = 3;
    std::uint64_t terms = 2;       ///< the highest term that a node may reach
    std::uint64_t entries = 2;     ///< commands proposed, not counting each new leader's empty entry
    std::uint64_t crashes = 1;     ///< each followed by a restart; a pending write may or may not survive
    std::uint64_t drops = 1;       ///< messages lost
    std::uint64_t repeats = 0;     ///< messages delivered a second time
    std::uint64_t overtakes = 0;   ///< messages delivered before an older one of the same link
    std::uint64_t reads = 0;       ///< read barriers, at any node
    std::uint64_t heartbeats = 0;  ///< in addition to those that elections, reads and commits trigger
    std::uint64_t lapses = 0;      ///< times that a follower's leader contact expires without a campaign
    std::uint64_t stalls = 1;      ///< steps that nodes take while their write is pending
    std::uint64_t timeouts = 2;    ///< election timeouts, and quorum timeouts of leaders
    /// Each leader that still has the founding configuration may begin this change. Without it, members are fixed.
    std::optional<member_change> change;
    bool witness = false;  ///< the last node is a witness; not with `change`
    /// A lapse may also be a report that the leader is gone, be it true or false. The follower then campaigns at once.
    bool alarms = false;
    /// A node with this many messages on an outgoing link fires no timer and takes no proposal or read.
    std::size_t inflight = 2;
    bool unordered = false;   ///< allow unlimited reordering, and merge equal messages in flight
    bool forget_dead = true;  ///< discard messages that can no longer have an effect
    bool symmetry = true;  ///< merge states that differ only in node ids; ignored with `change`, `witness` or `alarms`
    /// When two paths give a node the same fingerprint, check that both copies behave the same in their next step.
    bool compare_twins = false;
    bool memory_of_steps = true;  ///< cache the core's result for each state and input
};

inline constexpr std::size_t nodes_max = 5;
inline constexpr std::uint64_t terms_max = 6;
inline constexpr std::uint64_t entries_max = 8;
inline constexpr std::uint64_t reads_max = 3;
/// The highest allowed bound for drops, crashes, repeats and similar counts.
inline constexpr std::uint64_t each_max = 100;
/// The value of `stalls` that allows any number of them.
inline constexpr std::uint64_t unlimited = 100;

}  // namespace lockstep::sim::explore
