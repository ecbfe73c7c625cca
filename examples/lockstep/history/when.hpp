// Reads and writes moments of the history as people name them.
#pragma once

#include "../printable.hpp"

#include <lockstep/folder/http/wording/figures.hpp>

#include <cstdint>
#include <string>

namespace program {

struct parsed_when {
    std::string at{};
    std::string problem{};  ///< why the text does not name one moment; or empty
};

/// Converts WHEN to an index or to a time of RFC 3339. It may be either of these, a local "2030-01-02 15:04" or
/// "2030-01-02", the last local "15:04" that has passed, or an age such as "10m" or "1d12h".
parsed_when parse_when(const std::string& text, wall_time now);

/// "2030-01-02 15:04:05" in the local time zone.
std::string local_time_text(std::int64_t time_ms);
/// A local time that parse_when() reads as exactly `time_ms`. It has the milliseconds, and the offset if clocks show
/// that time twice.
std::string exact_time_text(std::int64_t time_ms);

}  // namespace program
