// Runs the workloads whose machines have the directory's node: random edits, stories, and the rendezvous.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>

namespace lockstep::sim {

/// See simulate().
run_result simulate_folder(const scenario& what, const run_hooks& hooks);

}  // namespace lockstep::sim
