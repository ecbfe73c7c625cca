// Finds the files whose undo leaves the cluster with a member. The node where a user changes a thin file keeps no
// former version of it.
#pragma once

#include "../commands.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace program {

class lost_undo {
public:
    /// Call before the member is removed. Takes a few seconds at most.
    lost_undo(node_target target, lockstep::node_id leaving);

    /// Call after the removal. Empty if no undo is known to be lost.
    std::string warning() const;

    struct former_version {
        std::string path;
        std::uint64_t index = 0;  ///< the last at which the path had this version
    };

private:
    node_target target_;
    std::string leaving_;                  ///< such as "node 2"
    std::vector<former_version> at_risk_;  ///< large versions that were replaced on other nodes
    std::string guess_;                    ///< the warning if the versions cannot be looked up
};

}  // namespace program
