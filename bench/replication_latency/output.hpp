// Formats a report as a table, JSON or SVG.
#pragma once

#include "measure.hpp"

#include <string>

namespace bench {

std::string to_table(const report& r);
std::string to_json(const report& r);
std::string to_svg(const report& r);

/// Formats a duration, such as "230 us", "4.10 ms" or "1.20 s".
std::string time_text(double us);

}  // namespace bench
