// Identifies a build of the simulator.
#pragma once

#include <string>

namespace lockstep::sim::commands {

/// The commit that this program was built from.
std::string version();

}  // namespace lockstep::sim::commands
