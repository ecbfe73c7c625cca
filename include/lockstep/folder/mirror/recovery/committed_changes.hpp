// What recovery must know of the cluster: the committed tree, and what became of this node's last commands.
#pragma once

#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <map>
#include <set>

namespace lockstep::sync {

/// For each ended session of this node, the sequence number of the last command that the cluster applied.
using ended_sessions = std::map<std::uint64_t, std::uint64_t>;

struct committed_changes {
    folder::tree now{};
    ended_sessions ended{};
    /// Commands of these sessions that were applied and changed nothing. A snapshot does not reveal them.
    std::set<entry_id> without_effect{};
    bool is_reader = false;          ///< see mirror_options
    folder::metadata_scope scope{};  ///< of the run that begins
};

}  // namespace lockstep::sync
