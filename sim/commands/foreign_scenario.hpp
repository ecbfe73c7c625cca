// Recognises a scenario that needs the user's own code. The built-in machine would pass it, and prove nothing.
#pragma once

#include <sim/core/scenario.hpp>

#include <string>
#include <string_view>

namespace lockstep::sim::commands {

/// Why this program cannot run the scenario that was parsed from `source`; empty if it can.
std::string why_foreign(const scenario& what, std::string_view source);

}  // namespace lockstep::sim::commands
