// Runs seeds and scenarios on a machine whose type is erased. Nothing here depends on the user's types, so with
// LOCKSTEP_SEPARATE_COMPILATION a user's file does not compile the simulated node.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>
#include <sim/user_machine/machine_report.hpp>
#include <sim/user_machine/machine_subject.hpp>

#include <cstdint>

namespace lockstep::sim {

/// A pure function of the scenario, if the machine is deterministic. Precondition: its workload is `machine`.
LOCKSTEP_DECL run_result simulate_machine(const machine_subject& subject, const scenario& what,
                                          const run_hooks& hooks = {});

/// The scenario that check_seeds() runs for a seed.
LOCKSTEP_DECL scenario draw_machine_scenario(std::uint64_t seed);
/// Stops at the first seed that fails, and shrinks its scenario. Also makes one long run without a cluster.
/// If the subject has an older version, each seed is an upgrade.
LOCKSTEP_DECL machine_report check_seeds(const machine_subject& subject, std::uint64_t first, std::uint64_t count);
LOCKSTEP_DECL machine_report check_scenario(const machine_subject& subject, const scenario& what,
                                            const run_hooks& hooks);

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/user_machine/impl/machine_runs.ipp>
#endif
