// Parses trace files (docs/internals/formats/trace.md) for the viewer and the exports. Unknown fields are preserved.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim {

/// An event as read from a file.
struct event_line {
    std::uint64_t id = 0;
    std::int64_t at_ns = 0;
    std::string lane;
    std::string kind;
    std::string text;
    std::vector<std::uint64_t> parents;
    std::map<std::string, std::string, std::less<>> values;  ///< numbers are kept as text
    std::string line;                                        ///< the JSON without the clock, which the parents imply
};

struct parsed_trace {
    std::string head;  ///< the first line
    std::vector<event_line> events;
    std::string wrong;  ///< an error such as "line 3: ..."; empty on success
};

/// A line longer than this is refused.
inline constexpr std::size_t trace_line_max = std::size_t{1} << 20;

parsed_trace parse_trace(std::string_view text);

}  // namespace lockstep::sim
