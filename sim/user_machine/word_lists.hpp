// The workload `machine` of lockstep-sim: a built-in machine in two versions, which tests the node itself.
// The scenario may give it timers, and put it on disk.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>

namespace lockstep::sim {

/// A pure function of the scenario, whose workload is `machine`.
run_result simulate_word_lists(const scenario& what, const run_hooks& hooks = {});

}  // namespace lockstep::sim
