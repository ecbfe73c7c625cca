// Turns a long story into one of servers: the nodes replicate owners and attributes, and users change them.
#pragma once

#include <sim/core/scenario.hpp>

namespace lockstep::sim::turns {

/// A pure function of the story and its seed.
scenario on_servers(scenario plain);

}  // namespace lockstep::sim::turns
