// Runs a scenario with faults and checkers. The folder workload runs the real node on simulated machines, with users
// editing on each. The consensus workload runs replicated registers with clients. To simulate your own state machine,
// see sim/replicated/replicated_cluster.hpp.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>

namespace lockstep::sim {

/// A pure function of the scenario. A process may run only one simulation at a time, because probe counters are global.
run_result simulate(const scenario& what, const run_hooks& hooks = {});

}  // namespace lockstep::sim
