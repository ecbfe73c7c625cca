// Writes the trace of a run. The run has its own process, so that a crashing run leaves a trace too.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/trace/trace_event.hpp>

#include <cstddef>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>

namespace lockstep::sim::commands {

struct trace_request {
    std::string file;
    traced_kinds kinds = traced_kinds::usual();
    std::uint64_t events_max = 250'000;  ///< a longer run keeps only its last events
};

/// Parses a comma-separated list of event kinds, "all" and "usual". "-name" removes a kind. Returns false
/// if a name is unknown.
bool parse_kinds(std::string_view text, traced_kinds& out);

/// Gives a stream to the function that writes a trace. Returns whether the stream took all of it.
using trace_delivery = std::function<bool(const std::function<void(std::ostream&)>& write)>;

/// Makes the run in this process, and delivers its trace even if it crashes. Exits with 0 if the delivery succeeded.
[[noreturn]] void trace_and_exit(const scenario& s, const trace_request& r, const std::string& command,
                                 const trace_delivery& deliver);

/// `command`: runs the same run again. Returns an error message, or nothing.
std::string write_trace(const scenario& s, const trace_request& r, const std::string& command);

}  // namespace lockstep::sim::commands
