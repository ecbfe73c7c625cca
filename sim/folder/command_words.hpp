// Describes a directory's commands for a trace.
#pragma once

#include <lockstep/folder/codec/command.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace lockstep::sim {

inline std::string words_of_folder_command(const shared_bytes& data) {
    static constexpr std::string_view operations[] = {
        "a session begins", "create", "write", "move",  "remove", "set attributes of",
        "replace",          "purge",  "lock",  "renew", "unlock"};
    const auto command = decode_command(data);
    if (!command) return "an internal record";
    std::string text(operations[static_cast<std::size_t>(command->what)]);
    if (!command->path.empty()) text += " " + command->path;
    const bool has_size = command->size != 0 && command->what != folder::operation::set_attributes;
    if (has_size) text += ", " + std::to_string(command->size) + " bytes";
    if (command->chunked) text += " in chunks";
    return text + ", by node " + std::to_string(command->session.node.value) + " (" +
           std::to_string(command->session.number) + "." + std::to_string(command->sequence) + ")";
}

}  // namespace lockstep::sim
