// Recognises a scenario that needs the user's own code. The built-in machine would pass it, and prove nothing.
#pragma once

#include <sim/core/scenario.hpp>

#include <string>

namespace lockstep::sim::commands {

/// Why this program cannot run the scenario; empty if it can.
std::string why_foreign(const scenario& what);

}  // namespace lockstep::sim::commands
