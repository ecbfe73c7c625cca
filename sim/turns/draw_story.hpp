// Draws the long stories of `lockstep-sim all`.
#pragma once

#include <sim/scenario.hpp>

#include <cstdint>

namespace lockstep::sim::turns {

/// A pure function of the seed.
scenario draw_story(std::uint64_t seed);

}  // namespace lockstep::sim::turns
