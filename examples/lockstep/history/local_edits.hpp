// The steps that restore and resolve share. Each complains and returns the exit status, or returns 0 to go on.
#pragma once

#include "guarded_directory.hpp"
#include "history_commands.hpp"

#include <string>

namespace program {

/// Root first takes the rights of the node's user.
int open_replicated(const local_node& place, guarded_directory& disk);

/// Applies --unchanged-since to `path`, whose present state is `now`.
int check_unchanged(node_connection& node, const history_request& asked, const std::string& path,
                    const past_listing& now);

/// Waits until the edits that are on this disk have reached the other nodes.
int replicate_edits(node_connection& node);

}  // namespace program
