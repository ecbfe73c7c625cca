// Draws runs in which a user saves files again and again on a node that is cut off, while another user edits them too.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim {

/// The run demands what folder/checkers/single_copies.hpp states.
scenario draw_offline_saves(std::uint64_t seed);

}  // namespace lockstep::sim
