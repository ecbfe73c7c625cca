// Writes the last events of a run as a trace file, with one JSON object per line (docs/internals/formats/trace.md).
// commands/trace_reader.hpp reads it back for the viewer and the exports.
#pragma once

#include <sim/core/checker.hpp>
#include <sim/trace/trace_event.hpp>

#include <lockstep/base/config.hpp>

#include <cstddef>
#include <deque>
#include <iosfwd>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim {

inline constexpr std::uint64_t trace_version = 1;

/// The first line of a trace file.
struct trace_head {
    std::string commit;  ///< the commit that the program was built from
    std::uint64_t seed = 0;
    std::string command;   ///< the command that repeats the run
    std::string scenario;  ///< the scenario's text, so that the trace alone can reproduce the run
    failure outcome;
    std::string hash = {};  ///< as the command line prints it; empty if the run crashed
};

/// Returns a quoted JSON string. Each byte outside printable ASCII is escaped separately.
LOCKSTEP_DECL std::string json_text(std::string_view text);
/// `lanes` names the components of the event's vector clock.
LOCKSTEP_DECL std::string json_line(const trace_event& e, const std::vector<trace_lane>& lanes);

/// The last events of a run, and each node's state before the first of them.
class trace_log {
public:
    explicit trace_log(std::size_t events_max) : events_max_(events_max) {}

    LOCKSTEP_DECL void add(trace_event e);
    LOCKSTEP_DECL void write(std::ostream& to, const trace_head& head, const std::vector<trace_lane>& lanes) const;
    std::size_t size() const noexcept { return events_.size(); }
    const std::deque<trace_event>& events() const noexcept { return events_; }

private:
    std::size_t events_max_;
    std::deque<trace_event> events_;
    std::uint64_t dropped_ = 0;
    std::map<trace_lane, trace_values> before_;
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/trace/impl/trace_file.ipp>
#endif
