// The runs of `lockstep-sim all`. A seed draws a theme, and the theme draws the workload, the features and the faults.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim {

/// A pure function of the seed.
scenario draw_any(std::uint64_t seed);

}  // namespace lockstep::sim
