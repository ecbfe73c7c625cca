// Chooses committed edits by their authors, for somebody who need not wait until this disk has all of them.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <limits>
#include <map>

namespace lockstep::sync {

/// By default, all edits.
struct awaited_edits {
    log_index of_all{std::numeric_limits<std::uint64_t>::max()};  ///< the edits of every node up to this index
    std::map<node_id, log_index> of_nodes{};                      ///< and those of some nodes up to a later one

    /// An edit of an unknown author may be anybody's.
    bool include(node_id author, log_index index) const {
        if (author == no_node || index <= of_all) return true;
        const auto until = of_nodes.find(author);
        return until != of_nodes.end() && index <= until->second;
    }
};

}  // namespace lockstep::sync
