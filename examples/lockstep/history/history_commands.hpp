// The commands that read a node's history, or act on it. Each returns the exit status. Manuals:
// docs/operating/history.md and docs/operating/scripts.md.
#pragma once

#include "../command_line.hpp"
#include "../commands.hpp"
#include "removal_run.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace program {

class node_connection;

/// The checked values of a command line. Each command uses some of them.
struct history_request {
    std::string path;                ///< in the tree; "" is its top
    std::vector<std::string> paths;  ///< all operands; `path` is the first
    std::string at;                  ///< an index or a time, as the node reads it; empty for now
    std::string limit, after;
    std::string unchanged_since;       ///< an index; or empty
    std::string to, cursor;            ///< paths on this machine; or empty
    std::vector<std::string> program;  ///< with its arguments
    bool json = false, deletes = false, is_dry = false, counts_own = false, keeps_copy = false;
    bool merges = false, takes_all = false;
    std::optional<index_range> removals{};
};

/// Returns nothing if `line` has another command.
std::optional<int> run_history_command(const command_line& line, node_target target);

int print_log(node_connection& node, const history_request& asked);
int print_tree(node_connection& node, const history_request& asked);
int print_file(node_connection& node, const history_request& asked);
int follow_file(node_connection& node, const history_request& asked);
int print_why(node_connection& node, const history_request& asked);
int print_conflicts(node_connection& node, const history_request& asked);
int print_history(node_connection& node, const history_request& asked);
int trim_history(node_connection& node, const history_request& asked);
int purge_history(node_connection& node, const history_request& asked);
int restore_paths(node_connection& node, const history_request& asked);
int resolve_conflicts(node_connection& node, const history_request& asked);
int release_paths(node_connection& node, const history_request& asked);
int untrack_paths(node_connection& node, const history_request& asked);
int watch_changes(node_connection& node, const history_request& asked);

}  // namespace program
