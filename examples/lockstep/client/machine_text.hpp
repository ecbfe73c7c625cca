// The words of `lockstep status` and `lockstep members` for a node that replicates a state machine.
#pragma once

#include <lockstep/folder/http/wording/summary.hpp>

#include <cstdint>
#include <map>
#include <string>

namespace program {

/// Whether this is the status of a `cluster_port`, and not that of a directory.
bool replicates_machine(const boost::json::object& status);

/// The first line of `lockstep status`, such as "Working: node 2 leads, and 3 of 3 members are reachable".
std::string machine_summary(const lockstep::wording::view::cluster& all);

/// How each node stands, by its id. Serves both kinds of node.
std::map<std::uint64_t, lockstep::wording::view::node_line> lines_of_nodes(const lockstep::wording::view::cluster& all,
                                                                           lockstep::wording::wall_time now);

/// A line about the log of the node that answered.
std::string machine_log_text(const boost::json::object& status);

}  // namespace program
