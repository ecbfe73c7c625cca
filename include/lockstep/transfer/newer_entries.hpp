// Finds commands in a format too new for this node. The node must stop, since skipping one would make its tree diverge.
#pragma once

#include <lockstep/codec/command.hpp>
#include <lockstep/raft/message.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

namespace lockstep {

/// The first entry of an append whose command is newer than `log_format`. The entry must not be appended: its command
/// may reference contents that have to be fetched first.
inline std::optional<log_index> newer_entry_in(const raft::message& m, std::uint8_t log_format) {
    const auto* append = std::get_if<raft::append_request>(&m.body);
    if (!append) return std::nullopt;
    for (const auto& e : append->entries)
        if (e.kind == raft::entry_kind::command && version_of_command(e.data.view()) > log_format) return e.index;
    return std::nullopt;
}

/// Cuts a forwarded proposal before the first command that is newer than `log_format`. Its origin sends the rest again,
/// in a format that every member reads.
inline void drop_newer_commands(raft::message& m, std::uint8_t log_format) {
    auto* proposal = std::get_if<raft::forwarded_proposal>(&m.body);
    if (!proposal) return;
    const auto is_newer = [&](const shared_bytes& command) { return version_of_command(command.view()) > log_format; };
    proposal->commands.erase(std::ranges::find_if(proposal->commands, is_newer), proposal->commands.end());
}

}  // namespace lockstep
