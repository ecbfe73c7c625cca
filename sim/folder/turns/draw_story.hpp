// Draws the long stories of `lockstep-sim all`.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim::turns {

/// A pure function of the seed. Most stories space their faults, and the others let them overlap.
scenario draw_story(std::uint64_t seed);
/// In each episode, a node is killed during its commits, and loses its power during the next start. So faults overlap.
scenario draw_story_of_kills(std::uint64_t seed);

}  // namespace lockstep::sim::turns
