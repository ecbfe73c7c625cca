// The workload `groups` of lockstep-sim: each machine is a host of several Raft groups, which share its log and links.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>

namespace lockstep::sim {

/// A pure function of the scenario, whose workload is `groups`.
run_result simulate_groups(const scenario& what, const run_hooks& hooks = {});

}  // namespace lockstep::sim
