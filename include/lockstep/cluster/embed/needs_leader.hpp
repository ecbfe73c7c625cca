// Makes a wait end when its node has lost the leader.
#pragma once

namespace lockstep {

struct needs_leader_t {
    explicit needs_leader_t() = default;
};

/// `async_follow(node, &machine::changes, cursor, needs_leader, token)` ends with errc::no_leader once the node has
/// known no leader for the shortest election time-out. So an ordinary change of the leader does not end it.
inline constexpr needs_leader_t needs_leader{};

}  // namespace lockstep
