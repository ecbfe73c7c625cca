// Finds commands in a format too new for this node. The node must stop, since skipping one would make its tree diverge.
#pragma once

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/raft/message.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

namespace lockstep {

/// Returns the index of the first log entry in an append whose format is newer than `log_format`. This node must not
/// store that entry, because it cannot tell which chunks it would have to fetch first.
inline std::optional<log_index> newer_entry_in(const raft::message& m, std::uint8_t log_format) {
    const auto* append = std::get_if<raft::append_request>(&m.body);
    if (!append) return std::nullopt;
    for (const auto& e : append->entries)
        if (e.kind == raft::entry_kind::command && version_of_command(e.data.view()) > log_format) return e.index;
    return std::nullopt;
}

/// Truncates a forwarded proposal at the first command whose format is newer than `log_format`. The proposing node
/// resends the dropped commands in a format that every member can read.
inline void drop_newer_commands(raft::message& m, std::uint8_t log_format) {
    auto* proposal = std::get_if<raft::forwarded_proposal>(&m.body);
    if (!proposal) return;
    const auto is_newer = [&](const shared_bytes& command) { return version_of_command(command.view()) > log_format; };
    proposal->commands.erase(std::ranges::find_if(proposal->commands, is_newer), proposal->commands.end());
}

}  // namespace lockstep
