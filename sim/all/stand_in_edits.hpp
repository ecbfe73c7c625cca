// Draws runs in which a user edits paths on a machine that lacks one of their accounts.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim {

/// The edits of each path lie apart, so that folder/checkers/stand_ins.hpp judges the rights that each one sends.
scenario draw_stand_in_edits(std::uint64_t seed);

}  // namespace lockstep::sim
