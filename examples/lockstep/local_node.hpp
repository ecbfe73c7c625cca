// Finds the node of a directory on this machine, and turns the user's paths into paths of the replicated tree.
#pragma once

#include "commands.hpp"

#include <optional>
#include <string>

namespace program {

/// All paths are absolute.
struct local_node {
    std::string directory;  ///< the replicated directory
    std::string state;
    std::string here;  ///< where the user's paths start: the current directory, or that of -C
};

/// Complains if there is none; the exit status is then 1. The node need not be running.
std::optional<local_node> find_local_node(const node_target& target);

/// The path in the tree, "" for its top. Follows no link inside the directory. Complains if `given` is empty, outside
/// the directory or in `.lockstep`; the exit status is then `wrong_usage`.
std::optional<std::string> tree_path(const local_node& node, const std::string& given);

/// A path of the tree for a terminal; "." for the top.
std::string shown_path(const std::string& path);

}  // namespace program
