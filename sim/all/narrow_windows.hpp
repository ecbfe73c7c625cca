// Draws the runs of `lockstep-sim all` that repeat one rare coincidence many times. Other runs meet it once in a thousand.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim {

/// A pure function of the seed.
scenario draw_narrow_window(std::uint64_t seed);

}  // namespace lockstep::sim
