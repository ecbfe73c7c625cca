// Adds faults that hit work under way, in rare steps as often as in frequent ones (faults/rare_steps.hpp).
#pragma once

#include <sim/core/scenario.hpp>

namespace lockstep::sim {

/// Gives some runs failed calls, some broken connections, and some stops. None of these comes before `earliest`.
void add_interruptions(scenario& s, duration earliest);

}  // namespace lockstep::sim
