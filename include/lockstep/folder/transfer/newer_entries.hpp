// Finds commands in a format too new for this node. The node must stop, since skipping one would make its tree diverge.
#pragma once

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/raft/message.hpp>

#include <optional>
#include <variant>

namespace lockstep {

/// Returns the index of the first log entry in an append whose format this program cannot read. This node must not
/// store that entry, because it cannot tell which chunks it would have to fetch first.
inline std::optional<log_index> newer_entry_in(const raft::message& m) {
    const auto* append = std::get_if<raft::append_request>(&m.body);
    if (!append) return std::nullopt;
    for (const auto& e : append->entries)
        if (e.kind == raft::entry_kind::command && version_of_command(e.data.view()) > newest_command_version)
            return e.index;
    return std::nullopt;
}

}  // namespace lockstep
