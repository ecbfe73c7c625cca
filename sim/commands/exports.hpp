// Traces for other tools: a log for ShiViz, and a sequence diagram for Mermaid.
#pragma once

#include <sim/commands/trace_reader.hpp>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// The value for ShiViz's field "log parsing regular expression".
inline constexpr std::string_view shiviz_expression = R"((?<event>.*)\n(?<host>\S*) (?<clock>{.*}))";

/// Writes two lines per event: its description, then its host and vector clock. Clocks count only exported events,
/// because ShiViz allows no gaps. The world is a separate host. Message losses are omitted.
std::string to_shiviz(const parsed_trace& t);

/// The part of a trace that a sequence diagram shows.
struct diagram_window {
    std::int64_t from_ns = 0;
    std::int64_t to_ns = std::numeric_limits<std::int64_t>::max();
    std::size_t lines_max = 120;  ///< a longer diagram keeps only its last lines
};
/// Omits heartbeats. A message appears at its arrival time, or at its send time if it was lost.
std::string to_mermaid(const parsed_trace& t, const diagram_window& w);

}  // namespace lockstep::sim
