// Draws runs without faults in which each everyday edit must arrive in time (folder/checkers/prompt_arrival.hpp).
#pragma once

#include <sim/core/scenario.hpp>

namespace lockstep::sim {

/// The limit is far below the pause between two looks at an open file.
scenario draw_edits_at_rest(std::uint64_t seed);
/// One user also copies a tree, and removes it. The limit is far below the time that the tree takes.
scenario draw_edits_beside_burst(std::uint64_t seed);

}  // namespace lockstep::sim
