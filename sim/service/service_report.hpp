// Words the result of a simulated service. The report of a failure has about 20 lines, and more if calls are stuck.
#pragma once

#include <sim/core/expectation.hpp>
#include <sim/service/service_checks.hpp>
#include <sim/user_machine/machine_report.hpp>

#include <cstddef>
#include <cstdint>
#include <string>

namespace lockstep::sim::detail {

struct service_run {
    scenario what;
    run_result result;
    std::string steps;  ///< empty if the run has passed

    bool has_passed() const noexcept { return result.outcome.what == exit_class::passed; }
    bool has_escaped() const { return result.outcome.kind == service_checks::escape; }
};

inline std::string fault_lines(const scenario& what) {
    constexpr std::size_t shown_max = 3;
    const bool loses_answers = what.tuned.lost_answers_one_in != 0;
    if (what.faults.empty())
        return loses_answers ? "\nThe run has no fault but lost answers." : "\nThe run has no fault.";
    std::string lines =
        "\nThe run has " + counted(what.faults.size(), "fault") + (loses_answers ? ", and lost answers" : "");
    const std::size_t hidden = what.faults.size() > shown_max ? what.faults.size() - shown_max : 0;
    lines += hidden == 0 ? ":" : ". All are in report.scenario, and these are the last:";
    for (std::size_t i = hidden; i < what.faults.size(); ++i) lines += "\n  " + line_of(what.faults[i]);
    return lines;
}

inline std::string explanation_of(const service_run& run) {
    const failure& outcome = run.result.outcome;
    if (run.has_escaped()) return outcome.text;
    if (outcome.checker == service_checks::name || is_missed_expectation(outcome))
        return outcome.text + fault_lines(run.what) + run.steps;
    return named(outcome) + "\nRun check_machine() on the state machine. If that passes, this is probably a fault of " +
           "Lockstep. Please report it with the scenario.";
}

inline machine_report service_report(const service_run& run) {
    const std::string seed = "seed " + std::to_string(run.what.seed);
    if (!run.has_passed()) return {false, run.what.seed, seed + ": " + explanation_of(run), run.what};
    machine_report passed{true, run.what.seed, seed + " passed", run.what};
    passed.counts.add(run.result);
    return passed;
}

inline machine_report report_of_difference(const service_run& first, const service_run& second) {
    std::string text = "seed " + std::to_string(first.what.seed) +
                       ": the service is not deterministic: two runs of this seed differ.\nLook for a real clock, "
                       "rand(), a thread, or a static or captured variable that outlives a run.\nTake the time from a "
                       "timer's now(), take numbers from process::random(), and keep variables in `Outside`.";
    const service_run& worse = first.has_passed() ? second : first;
    if (!worse.has_passed()) text += "\nOne run fails: " + worse.result.outcome.text;
    return {false, first.what.seed, std::move(text), first.what};
}

inline machine_report report_of_passed_seeds(std::uint64_t seeds, const test_counts& c) {
    std::string text = counted(seeds, "seed") + " passed\n  " + counted(c.faults, "fault") + ", with " +
                       counted(c.crashes, "crash", "es") + " and " + counted(c.partitions, "partition") + "\n  " +
                       counted(c.elections, "election") + ", " + counted(c.snapshots_installed, "snapshot") +
                       " installed, " + counted(c.calls, "call");
    return {true, 0, std::move(text), {}, c};
}

}  // namespace lockstep::sim::detail
