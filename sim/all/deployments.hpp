// Draws runs in which each user maintains sites of their own, while the other nodes fall behind and catch up.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim {

/// The run is judged by write_order.hpp and whole_releases.hpp in folder/checkers.
scenario draw_deployments(std::uint64_t seed);

}  // namespace lockstep::sim
