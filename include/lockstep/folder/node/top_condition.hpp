// How far the mode of the top directory is replicated, for the status and for barriers.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <string>

namespace lockstep::detail {

struct top_condition {
    bool is_replicated = false;  ///< false before the node replicates, and on a disk without modes
    std::uint64_t followed = 0;  ///< the number of the last folder::top_version that this disk has in full
    log_index followed_at{};     ///< up to this index, the cluster has had no later one
    bool has_edit = false;       ///< a user has changed the mode here, and that is not committed yet
    std::string obstacle{};      ///< why the top cannot be closed, so that the node writes nothing; or empty

    std::string awaited() const {
        return obstacle.empty() ? obstacle : "its top directory to be closed as on the other nodes, but " + obstacle;
    }
};

}  // namespace lockstep::detail
