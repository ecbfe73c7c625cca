// Formats the JSON from a node's admin port as the output of `lockstep status`.
#pragma once

#include <boost/json/object.hpp>

#include <chrono>
#include <string>

namespace program {

/// Returns a summary line, the paths that need attention, and one line per node. `now` is the time at which the node
/// answered. `with_details` appends one "key value" line per field.
std::string status_text(const boost::json::object& status, std::chrono::system_clock::time_point now,
                        bool with_details = false);

/// A sentence that says whether the links between the nodes are encrypted.
std::string links_text(const boost::json::object& status);

/// A line that names the preferred leader. Empty without that option.
std::string preference_text(const boost::json::object& status);

}  // namespace program
