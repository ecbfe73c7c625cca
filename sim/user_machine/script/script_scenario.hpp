// Shows a script to the user, as a list and as a scenario, and runs such a scenario.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>
#include <sim/trace/recorder.hpp>
#include <sim/user_machine/script/script_run.hpp>

#include <algorithm>
#include <string>

namespace lockstep::sim::detail {

inline std::string step_line(const machine_subject& subject, const script_step& step) {
    if (step.verb == script_verb::load) return "   save a snapshot, and load it into a new machine";
    if (step.verb == script_verb::load_old) return "   save a snapshot of the old version, and load it";
    if (step.verb == script_verb::begin_old) return "   begin with the old machine";
    return step_line(subject, step.given);
}

inline std::string script_text(const machine_subject& subject, const machine_script& steps) {
    constexpr std::size_t shown_max = 24;
    const std::size_t omitted = steps.size() - std::min(steps.size(), shown_max);
    std::string text = "Shrunk to " + counted(commands_in(steps), "command") + ", without a cluster:";
    if (omitted != 0) text += "\n     (" + counted(omitted, "earlier step") + ")";
    for (std::size_t at = omitted; at < steps.size(); ++at) text += "\n  " + step_line(subject, steps[at]);
    return text;
}

inline scenario scenario_of(const machine_script& steps, std::uint64_t seed) {
    scenario what;
    what.workload = workload_kind::machine;
    what.seed = seed;
    what.nodes = 1;
    for (const auto& [verb, given] : steps) {
        const machine_command& sent = given.command.encoded;
        const auto time = static_cast<std::uint64_t>(given.at.now.time_since_epoch().count());
        what.script.push_back({verb, given.at.index.value, time, sent.version});
        for (const std::byte b : sent.bytes.view()) what.script.back().bytes += std::to_integer<char>(b);
        if (verb == script_verb::apply) what.script.back().comment = given.command.text();
    }
    return what;
}

/// Throws if the machine cannot read the command.
inline script_step step_of(const machine_subject& subject, const script_line& line) {
    const apply_context at{log_index(line.index), cluster_time(cluster_clock::duration(line.nanoseconds))};
    if (line.verb != script_verb::apply) return {line.verb, {at}};
    return {line.verb, {at, 0, subject.decode(shared_bytes::copy_of(line.bytes), line.version)}};
}

/// Shows the steps as those of one node. Steps of the same time are a millisecond apart.
inline void trace_script(trace_recorder& to, const machine_subject& subject, const machine_script& steps,
                         const failure& outcome) {
    world clock(0);
    to.attach(clock);
    const trace_lane lane = trace_lane::of(node_id(1));
    to.record(lane, traced::start, "the machine starts, without a cluster");
    for (const script_step& step : steps) {
        const time_point next = clock.now() + std::chrono::milliseconds(1);
        clock.run_until(std::max(next, time_point(step.given.at.now.time_since_epoch())));
        to.record(lane, traced::report, step_line(subject, step));
    }
    if (outcome.what != exit_class::passed) to.violation(named(outcome), /*by_all=*/false);
}

inline run_result simulate_script(const machine_subject& subject, const scenario& what, const run_hooks& hooks) {
    run_result result;
    machine_script steps;
    const storage_error unreadable = run_guarded([&] {
        for (const script_line& line : what.script) steps.push_back(step_of(subject, line));
    });
    if (unreadable.code) {
        result.outcome = {exit_class::usage,
                          "step " + std::to_string(steps.size() + 1) +
                              " of the scenario is not a command of this machine: " + unreadable.detail};
        return result;
    }
    run_evidence own;
    script_run run(subject, what.seed, subject.evidence ? *subject.evidence : own);
    run.play_all(steps);
    if (run.failed())
        result.outcome = {exit_class::correctness, run.failed()->text + "\n" + script_text(subject, run.played()),
                          std::string(same_machine::name), run.failed()->kind};
    if (hooks.trace) trace_script(*hooks.trace, subject, run.played(), result.outcome);
    return result;
}

}  // namespace lockstep::sim::detail
