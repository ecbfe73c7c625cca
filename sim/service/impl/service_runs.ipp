#pragma once

#include <sim/service/service_runs.hpp>

#include <sim/core/seed_range.hpp>
#include <sim/core/shrink.hpp>
#include <sim/service/service_cluster.hpp>
#include <sim/service/service_report.hpp>
#include <sim/user_machine/crash_report.hpp>
#include <sim/user_machine/run_trace.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace lockstep::sim::detail {

inline service_run simulate_service(const service_subject& subject, const scenario& what, const run_hooks& hooks = {}) {
    const service_steps* steps = nullptr;
    const crash_report on_crash(
        [&] { return "seed " + std::to_string(what.seed) + ": the service has crashed the test."; },
        [&] { return "Set first_seed to repeat it." + (steps ? steps->text() : ""); });
    service_surroundings around{{}, subject.make_outside()};
    service_cluster nodes(subject, around, what, hooks);
    steps = &nodes.steps();
    service_run run{what, nodes.run(), {}};
    if (run.result.outcome.kind == service_checks::stuck) run.steps = steps->text_of_open_calls();
    if (!run.has_passed()) run.steps += steps->text();
    steps = nullptr;  // the user's destructors run after that of the steps
    return run;
}

/// Keeps all nodes, since the user's checks may count on them. Cuts the end last, because a run with fewer faults may
/// fail later.
inline service_run shrink_service(const service_subject& subject, service_run smallest) {
    constexpr std::uint64_t runs_max = 1000;
    constexpr std::uint64_t events_max = 4'000'000;  // a user waits for the report
    std::uint64_t events = 0;
    const auto fails = [&](const scenario& candidate) {
        service_run run = simulate_service(subject, candidate);
        events += run.result.events;
        if (!is_alike(run.result.outcome, smallest.result.outcome)) return false;
        smallest = std::move(run);
        return true;
    };
    const auto without_later_faults = [&] {
        scenario what = smallest.what;
        std::erase_if(what.faults, [&](const fault& f) { return f.at > smallest.result.virtual_time; });
        return what;
    };
    const auto is_better = [&](const scenario& candidate) {
        return candidate.nodes == smallest.what.nodes && events < events_max && fails(candidate);
    };
    fails(without_later_faults());
    shrinker(smallest.what, is_better, runs_max).run();
    scenario shorter = without_later_faults();
    const duration end = std::chrono::ceil<std::chrono::milliseconds>(smallest.result.virtual_time + duration(1));
    shorter.faulty = std::min(shorter.faulty, end);
    fails(shorter);
    return smallest;
}

inline machine_report traced_report(const service_subject& subject, const service_run& failed) {
    machine_report told = service_report(failed);
    told.trace = trace_of(failed.what.seed, [&](const run_hooks& hooks) {
        return simulate_service(subject, failed.what, hooks).result.outcome;
    });
    return told;
}

inline machine_report run_service_seeds(const service_subject& subject, const service_drawing& how, std::uint64_t first,
                                        std::uint64_t count) {
    test_counts counts;
    for (std::uint64_t i = 0; i < count; ++i) {
        const service_run run = simulate_service(subject, draw_service_scenario(first + i, how));
        counts.add(run.result);
        if (run.has_escaped()) return service_report(run);
        if (run.has_passed() && i != 0) continue;
        const service_run again = simulate_service(subject, run.what);
        if (again.has_escaped()) return service_report(again);
        if (again.result.trace_hash != run.result.trace_hash || again.has_passed() != run.has_passed())
            return report_of_difference(run, again);
        if (!run.has_passed()) return traced_report(subject, shrink_service(subject, run));
    }
    return report_of_passed_seeds(count, counts);
}

/// Why no run can be made; empty if one can.
inline std::string misfit_of_service(const service_subject& subject, const service_drawing& how) {
    constexpr std::uint64_t nodes_max = 9;
    constexpr duration phase_max = std::chrono::hours(24);
    constexpr std::uint64_t clients_max = 100;
    if (!subject.run && subject.clients == 0) return "service_test::run is not set, and no `client` runs";
    if (subject.clients > clients_max) return "`clients` must be at most " + std::to_string(clients_max);
    if (how.nodes == 0 || how.nodes > nodes_max) return "`nodes` must be from 1 to " + std::to_string(nodes_max);
    if (std::min(how.faulty, how.calm) < duration::zero() || std::max(how.faulty, how.calm) > phase_max)
        return "`faulty` and `calm` must be from 0 to 24 hours";
    return misfit_of_fault_names(how.leave_out);
}

/// Every report of a run ends here.
inline machine_report with_assumptions(machine_report report, const service_subject& subject,
                                       const std::vector<std::string>& leave_out) {
    if (!leave_out.empty()) report.text += "\nFaults that the test leaves out: " + list_of_names(leave_out);
    return with_warnings(std::move(report), subject.kind.ignored_members);
}

LOCKSTEP_DECL machine_report check_service_seeds(const service_subject& subject, const service_drawing& how,
                                                 std::uint64_t first, std::uint64_t count) {
    if (std::string why = misfit_of_service(subject, how); !why.empty()) return {false, first, std::move(why), {}};
    return with_assumptions(run_service_seeds(subject, how, first, count), subject, how.leave_out);
}

LOCKSTEP_DECL machine_report check_service_scenario(const service_subject& subject, const scenario& given,
                                                    const std::vector<std::string>& leave_out, const run_hooks& hooks) {
    const scenario what = without_faults(given, leave_out);
    if (std::string why = misfit_of_service(subject, {what.nodes, what.faulty, what.calm, leave_out}); !why.empty())
        return {false, what.seed, std::move(why), what};
    if (what.workload != workload_kind::service)
        return {false, what.seed, "the scenario lacks the line \"workload service\"", what};
    seed_range seeds(what, seed_range::extent::until_met);
    std::string steps;
    while (!seeds.is_decided()) {
        const service_run run = simulate_service(subject, seeds.next(), hooks);
        seeds.add(run.result);
        if (seeds.seed() == run.what.seed) steps = run.steps;
    }
    return with_assumptions(service_report({with_seed(what, seeds.seed()), seeds.result(), steps}), subject, leave_out);
}

}  // namespace lockstep::sim::detail
