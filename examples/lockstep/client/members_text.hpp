// Formats the status JSON of a node as the output of `lockstep members`.
#pragma once

#include <boost/json/object.hpp>

#include <chrono>
#include <string>

namespace program {

/// A table with one line per member, and how many voters may fail. `now` is the time at which the node answered.
std::string members_text(const boost::json::object& status, std::chrono::system_clock::time_point now);
/// The same for scripts: docs/http_api.md.
std::string members_json(const boost::json::object& status);

}  // namespace program
