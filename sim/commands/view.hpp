// Makes the page that shows a trace in a browser.
#pragma once

#include <sim/commands/trace_reader.hpp>

#include <iosfwd>

namespace lockstep::sim::commands {

/// Writes page.html with the style sheet, the trace and the scripts inserted.
void write_page(std::ostream& to, const parsed_trace& t);

}  // namespace lockstep::sim::commands
