// Which scenario of sim/scenarios reaches which probe, for probes that random runs hardly ever get to.
#pragma once

#include <map>
#include <string_view>

namespace lockstep::sim::commands {

/// Maps a probe to the scenario files that name it in an `expect reached` line.
extern const std::multimap<std::string_view, std::string_view> probe_scenarios;

}  // namespace lockstep::sim::commands
