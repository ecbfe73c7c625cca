#pragma once

#include <sim/user_machine/machine_runs.hpp>

#include <sim/seed_range.hpp>
#include <sim/shrink.hpp>
#include <sim/user_machine/machine_cluster.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace lockstep::sim {
namespace detail {

inline constexpr duration seed_length = std::chrono::seconds(8);  ///< with clients and faults
/// A user waits for the report. Shrinking may take as many events as about a hundred seeds.
inline constexpr std::uint64_t shrink_runs_max = 1000;
inline constexpr std::uint64_t shrink_events_max = 2'000'000;

inline machine_report report_of(scenario what, const failure& outcome) {
    std::string text = "seed " + std::to_string(what.seed);
    if (outcome.what == exit_class::passed) text += " passed";
    else if (outcome.checker == same_machine::name) text += ": " + outcome.text;
    else
        text += ": " + named(outcome) +
                "\nThis is probably a fault of Lockstep, not of the machine. Please report it with the scenario.";
    return {outcome.what == exit_class::passed, what.seed, std::move(text), std::move(what)};
}

/// Drops all that the scenario plans after `end`.
inline scenario cut_off(scenario what, duration end) {
    what.faulty = std::min(what.faulty, end);
    std::erase_if(what.faults, [&](const fault& f) { return f.at >= what.faulty; });
    std::erase_if(what.operations, [&](const planned_operation& o) { return o.at >= what.faulty; });
    return what;
}

inline machine_report shrunk(const machine_subject& subject, scenario what, const run_result& first) {
    failure outcome = first.outcome;
    std::uint64_t events = 0;
    const auto fails = [&](const scenario& candidate) {
        if (events > shrink_events_max) return false;
        run_result r = simulate_machine(subject, candidate);
        events += r.events;
        if (!is_alike(r.outcome, outcome)) return false;
        outcome = std::move(r.outcome);
        return true;
    };
    if (scenario shorter = cut_off(what, first.virtual_time + duration(1)); fails(shorter)) what = std::move(shorter);
    what = shrinker(std::move(what), fails, shrink_runs_max).run();
    return report_of(std::move(what), outcome);
}

}  // namespace detail

LOCKSTEP_DECL run_result simulate_machine(const machine_subject& subject, const scenario& what,
                                          const run_hooks& hooks) {
    return machine_cluster(subject, what, hooks).run();
}

LOCKSTEP_DECL scenario draw_machine_scenario(std::uint64_t seed) {
    return draw_scenario(seed, {.workload = workload_kind::machine, .faulty = detail::seed_length});
}

LOCKSTEP_DECL machine_report check_seeds(const machine_subject& subject, std::uint64_t first, std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) {
        scenario what = draw_machine_scenario(first + i);
        const run_result r = simulate_machine(subject, what);
        if (r.outcome.what != exit_class::passed) return detail::shrunk(subject, std::move(what), r);
    }
    return {true, 0, std::to_string(count) + (count == 1 ? " seed passed" : " seeds passed"), {}};
}

LOCKSTEP_DECL machine_report check_scenario(const machine_subject& subject, const scenario& what,
                                            const run_hooks& hooks) {
    if (what.workload != workload_kind::machine)
        return {false, what.seed, "the scenario lacks the line \"workload machine\"", what};
    seed_range seeds(what, seed_range::extent::until_met);
    while (!seeds.is_decided()) seeds.add(simulate_machine(subject, seeds.next(), hooks));
    return detail::report_of(with_seed(what, seeds.seed()), seeds.result().outcome);
}

}  // namespace lockstep::sim
