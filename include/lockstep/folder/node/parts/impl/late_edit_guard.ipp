#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/node/parts/late_edit_guard.hpp>
#include <lockstep/folder/tree/late_edits.hpp>

#include <algorithm>

namespace lockstep::detail {

inline std::string late_edit_text(const folder::command& edit, const std::string& path) {
    const std::string author = "node " + std::to_string(edit.session.node.value);
    if (edit.what == folder::operation::move)
        return path + ": not moved, because " + author + " took this place for closed, and another node has opened it";
    if (edit.what == folder::operation::set_attributes && !folder::detail::is_made_anew(edit))
        return path + ": kept private, because " + author +
               " changed its mode in a closed place, and others can reach it now. To publish it, change its mode again";
    if (edit.type == folder::entry_type::directory)
        return path + ": kept private, because the new directory of " + author +
               " is merged with a more private one. To publish it, change its mode";
    return path + ": kept private, because " + author +
           " saved it in a closed place that another node has opened. To publish it, change its mode";
}

LOCKSTEP_DECL std::vector<std::string> late_edit_guard::check(std::vector<shared_bytes>& commands,
                                                              const raft::core& core, const folder::tree& committed,
                                                              log_index applied) {
    const auto first_closed = std::ranges::find_if(commands, [](const shared_bytes& bytes) {
        const auto command = decode_command(bytes);
        return command && folder::detail::is_in_closed_place(*command);
    });
    if (first_closed == commands.end()) return {};
    if (core.transferee() != no_node || !look_ahead(core, committed, applied)) {
        commands.erase(first_closed, commands.end());
        return {};
    }

    std::vector<std::string> warnings;
    folder::tree next = ahead_->tree;
    log_index index = ahead_->index;
    for (shared_bytes& bytes : commands) {
        index = index + 1;
        auto command = decode_command(bytes);
        if (!command) continue;
        const folder::tree before = next;
        const folder::outcome outcome = folder::apply(next, index, *command);
        if (!folder::detail::is_in_closed_place(*command)) continue;
        if (!folder::detail::keep_private(*command, outcome, before, next)) continue;
        sometimes(probe::late_edit_kept_private);
        warnings.push_back(late_edit_text(*command, *next.path_of(outcome.entry)));
        bytes = encode_command(*command);
        next = before;
        folder::apply(next, index, *command);
    }
    return warnings;
}

LOCKSTEP_DECL bool late_edit_guard::look_ahead(const raft::core& core, const folder::tree& committed,
                                               log_index applied) {
    release(applied);
    if (!ahead_ || ahead_->leaders_term != core.current_term()) ahead_ = {committed, applied, core.current_term()};
    for (const raft::entry& e : core.entries_in_memory(ahead_->index + 1)) {
        if (e.kind == raft::entry_kind::command)
            if (const auto command = decode_command(e.data)) folder::apply(ahead_->tree, e.index, *command);
        ahead_->index = e.index;
    }
    return ahead_->index == core.last_index();
}

}  // namespace lockstep::detail
