// The mistakes of users that a run can plant in the built-in machine. `set machine-flaw N` takes their numbers.
#pragma once

#include <cstdint>

namespace lockstep::sim {

enum class machine_flaw : std::uint8_t {
    none = 0,
    clock = 1,            ///< each node has another state
    lost_field = 2,       ///< a load changes the state
    damage = 3,           ///< one node has another state, which survives a load. Also for a machine on disk
    changed_command = 4,  ///< one node restarts with another command under the same version
    // The rest also fit fewer than three nodes, and changes of members.
    restarts = 5,        ///< each founder restarts once, and no state differs
    rewritten = 6,       ///< no mistake: a release of the same version has other types and containers, and no timers
    changed_answer = 7,  ///< one node starts with a release that answers an old command differently
    changed_state = 8,   ///< the same, but only the state differs
    last = changed_state,
};

}  // namespace lockstep::sim
