// Formats the JSON from a node's admin port as the output of `lockstep status`. Earlier releases omit some keys.
#pragma once

#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

namespace program {

/// Returns a summary line, the paths that need attention, and one line per node. `now` is the time at which the node
/// answered. `with_details` appends one "key value" line per field.
std::string status_text(const boost::json::object& status, std::chrono::system_clock::time_point now,
                        bool with_details = false);

/// For each node's id, a text such as "in sync" or "lacks 14 changes since 10:32".
std::map<std::uint64_t, std::string> progress_of_nodes(const boost::json::object& status,
                                                       std::chrono::system_clock::time_point now);

/// A sentence that says whether the links between the nodes are encrypted.
std::string links_text(const boost::json::object& status);

/// Whether recent edits are still on their way. If so, ask again a moment later.
bool is_catching_up(const boost::json::object& status);

}  // namespace program
