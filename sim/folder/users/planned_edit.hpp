// What a scenario says about the users of a directory: their habits, and the times of their edits.
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/users/edit_order.hpp>

#include <lockstep/base/file_metadata.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sim {

struct user_options {
    std::string root = "/data";                           ///< the directory to edit, except for its ".lockstep"
    std::string author;                                   ///< distinguishes users on the same machine
    duration pause_max = std::chrono::milliseconds(400);  ///< between the beginnings of edits
    duration step_max = std::chrono::milliseconds(3);     ///< between the calls of one edit
    std::uint64_t bytes_max = 6000;
    std::uint64_t names = 6;  ///< number of distinct names; small, so that edits collide
    std::uint64_t depth_max = 3;
    std::uint64_t synced_one_in = 3;  ///< odds that an edit is synced
    std::uint64_t slow_one_in = 4;    ///< odds that an edit pauses with its file open, before and between writes
    duration hold_max = std::chrono::milliseconds(600);
    bool hard_links = false;
    std::uint64_t logs = 0;             ///< the first N machines also run a log_writer
    std::uint64_t trees_one_in = 0;     ///< odds that a new directory is filled with a subtree at once; 0: never
    std::uint64_t rewrites_one_in = 0;  ///< odds that rewrite() replaces an append; 0: never
    duration rewrite_pause_max{};       ///< between the writes of rewrite(); within the resolution of coarse timestamps
    bool closes_directories = false;    ///< remove the owner's write permission from some directories
    bool capitals = false;              ///< some names differ from others in case only
    bool numbers_lines = false;         ///< in the contents of explicit edits, so that no chunk repeats
    /// If it is set, many edits change modes, and these parts.
    std::optional<metadata_parts> changed_parts{};
};

/// A user's n-th edit and its start time. Unless `what` specifies the action, the edit draws it from its own generator.
/// Removing other edits therefore does not change its random numbers.
struct planned_edit {
    duration at{};
    node_id node;
    std::uint64_t number = 0;
    /// If nonzero, the whole edit runs just before the node's n-th file-system call after `at`.
    std::uint64_t call = 0;
    edit_order what = {};
    friend bool operator==(const planned_edit&, const planned_edit&) = default;
};

/// Draws one user's edits, sorted by time, all before `end`.
inline std::vector<planned_edit> draw_edits(const world& w, node_id node, const user_options& options, duration end) {
    random_generator random = w.fork("edits", node.value);
    std::vector<planned_edit> edits;
    for (duration at = draw(random, duration(1000), options.pause_max); at < end;
         at += draw(random, duration(1000), options.pause_max))
        edits.push_back({at, node, edits.size() + 1, 0, {}});
    return edits;
}

}  // namespace lockstep::sim
