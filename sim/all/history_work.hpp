// Draws runs in which a few files get many versions, while users read, trim and purge the history.
#pragma once

#include <sim/core/scenario.hpp>

namespace lockstep::sim {

/// Each run has one kind of trouble: a small limit, a short age, or one kind of fault with restarts after it.
scenario draw_history_work(std::uint64_t seed);

}  // namespace lockstep::sim
