// Tells users_modes which directories may have a mode that no user gave, because a node had a cause to send it. The
// excuse follows such a directory when it moves or is made anew, and covers no other one.
#pragma once

#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <set>
#include <utility>

namespace lockstep::sim {

/// Lifetime: `history` outlives it.
class excused_modes {
public:
    explicit excused_modes(edit_history& history) : history_(history) {}

    /// Call whenever a node has applied a command. `has_cause`: its author may send a mode that no user gave.
    void applied(log_index index, const folder::command& command, const folder::tree& after, bool has_cause) {
        const bool is_of_directory = command.type == folder::entry_type::directory;
        const std::uint32_t sent = command.mode & 01777;
        // A directory that is removed between the two steps of a chmod may return with the first.
        if (command.what == folder::operation::set_attributes && history_.is_narrowed_mode(sent) &&
            !history_.is_users_mode(sent))
            has_cause = true;
        if (has_cause && is_of_directory) modes_.insert(sent);
        if (modes_.empty()) return;
        // A node that sends a moved directory as a new one may give its mode to an entry that has the name already.
        const bool may_bring = is_of_directory && (has_cause || command.what != folder::operation::set_attributes);
        after.for_each([&](const folder::entry& e) {
            const std::uint32_t mode = e.mode & 01777;
            if (e.type != folder::entry_type::directory || !modes_.contains(mode)) return;
            const bool is_brought = may_bring && (mode == sent || e.id == command.entry);
            if (is_brought || e.placement_version == index) entries_.emplace(e.id, mode);
            if (entries_.contains({e.id, mode})) history_.excuse_mode("/" + after.path_of(e.id).value(), mode);
        });
    }

private:
    edit_history& history_;
    std::set<std::uint32_t> modes_;  ///< all that were sent with a cause
    std::set<std::pair<entry_id, std::uint32_t>> entries_;
};

}  // namespace lockstep::sim
