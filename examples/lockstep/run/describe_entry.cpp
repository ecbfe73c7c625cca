#include "describe_entry.hpp"

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/tree/top_mode.hpp>

#include <string_view>

namespace program {
namespace {

std::string_view verb_of(lockstep::folder::operation what) {
    using operation = lockstep::folder::operation;
    switch (what) {
        case operation::open_session: return "started";
        case operation::create: return "created";
        case operation::write: return "wrote";
        case operation::move: return "moved";
        case operation::remove: return "removed";
        case operation::set_attributes: return "changed the mode or time of";
        case operation::replace: return "replaced";
        case operation::purge: return "purged the history of";
        case operation::lock: return "asked for the lock";
        case operation::renew: return "renewed the lock";
        case operation::unlock: return "ended a request for the lock";
    }
    return "changed";
}

}  // namespace

std::string describe_entry(const lockstep::raft::entry& entry, const lockstep::folder::tree& tree) {
    if (entry.kind != lockstep::raft::entry_kind::command) return {};
    const auto command = lockstep::decode_command(entry.data);
    if (!command) return {};
    if (command->session.node == lockstep::folder::top_mode_holder)
        return "entry " + std::to_string(entry.index.value) + ": the top directory got a mode";
    const auto path = tree.path_of(command->entry);
    const std::string name = command->path.empty() ? path.value_or("") : command->path;
    return "entry " + std::to_string(entry.index.value) + ": node " + std::to_string(command->session.node.value) +
           " " + std::string(verb_of(command->what)) + (name.empty() ? "" : " " + name);
}

}  // namespace program
