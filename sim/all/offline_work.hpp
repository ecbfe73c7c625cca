// Draws runs in which a user works on a node that is down or cut off, while the cluster changes the same files.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim {

scenario draw_offline_work(std::uint64_t seed);

}  // namespace lockstep::sim
