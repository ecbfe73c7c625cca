// Runs seeds and scenarios of a service whose types are erased. With LOCKSTEP_SEPARATE_COMPILATION, a user's file
// therefore compiles neither the simulated node nor the cluster around it.
#pragma once

#include <sim/service/draw_service.hpp>
#include <sim/service/service_subject.hpp>
#include <sim/user_machine/machine_report.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::sim::detail {

/// Stops at the first seed that fails, and shrinks its scenario.
LOCKSTEP_DECL machine_report check_service_seeds(const service_subject& subject, const service_drawing& how,
                                                 std::uint64_t first, std::uint64_t count);
LOCKSTEP_DECL machine_report check_service_scenario(const service_subject& subject, const scenario& given,
                                                    const std::vector<std::string>& leave_out, const run_hooks& hooks);

}  // namespace lockstep::sim::detail

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/service/impl/service_runs.ipp>
#endif
