// Runs the scenarios of one test of the user's machine. Turns a failure or a crash into a report with few commands.
#pragma once

#include <sim/core/shrink.hpp>
#include <sim/user_machine/machine_findings.hpp>
#include <sim/user_machine/run_trace.hpp>
#include <sim/user_machine/script/script_scenario.hpp>
#include <sim/user_machine/script/script_shrinker.hpp>
#include <sim/user_machine/store/directory_machine.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim::detail {

/// Drops all that the scenario plans after `end`.
inline scenario cut_off(scenario what, duration end) {
    what.faulty = std::min(what.faulty, end);
    std::erase_if(what.faults, [&](const fault& f) { return f.at >= what.faulty; });
    std::erase_if(what.operations, [&](const planned_operation& o) { return o.at >= what.faulty; });
    return what;
}

class explained_runs {
public:
    using simulation = run_result (*)(const machine_subject&, const scenario&, const run_hooks&);

    explained_runs(const machine_subject& subject, std::uint64_t first_seed, simulation simulate)
        : subject_(with_directories(subject)), simulate_(simulate), seed_(first_seed) {
        subject_.findings = &findings_;
        subject_.evidence = &evidence_;
    }

    const machine_subject& subject() const noexcept { return subject_; }
    const machine_findings& findings() const noexcept { return findings_; }

    run_result run(const scenario& what, const run_hooks& hooks = {}) {
        seed_ = what.seed;
        evidence_.failed.reset();
        return simulate_(subject_, what, hooks);
    }

    /// Reports the last run, which was one of `what`. Shrinks its commands.
    machine_report explain(const scenario& what, const failure& outcome) {
        if (!may_repeat() || !evidence_.failed || !what.script.empty()) return report_of(what, outcome);
        const accusation failed = *evidence_.failed;
        const machine_script steps = script_shrinker(subject_, what.seed, failed).run();
        if (steps.empty() || steps.size() > script_steps_max) return report_of(what, outcome);
        if (!failed.is_of_node) {
            // This passes if serialize() loses a field of a command, since a scenario holds only bytes.
            const scenario scripted = scenario_of(steps, what.seed);
            if (const failure again = run(scripted).outcome; again.what == exit_class::correctness)
                return report_of(scripted, again);
        }
        script_run last(subject_, what.seed, evidence_);
        last.play_all(steps);
        if (!last.failed()) return report_of(what, outcome);
        const std::string& finding = last.failed()->text;
        failure shorter = outcome;
        shorter.text = failed.text + "\n" + script_text(subject_, last.played()) + "\n     " +
                       finding.substr(0, finding.find('\n'));
        return report_of(what, shorter);
    }

    /// As explain(). If the report needs a cluster, also shrinks the faults.
    machine_report shrink(const scenario& what, const run_result& first) {
        if (!may_repeat() || what.alone != 0) return explain(what, first.outcome);
        const std::optional<accusation> failed = evidence_.failed;
        if (failed && !failed->is_of_node)
            if (machine_report report = explain(what, first.outcome); !report.scenario.script.empty()) return report;
        return with_fewer_faults(what, first, failed);
    }

    machine_report with_trace(machine_report report) {
        if (!report.passed && may_repeat())
            report.trace = trace_of(report.seed, [&](const run_hooks& h) { return run(report.scenario, h).outcome; });
        return report;
    }
    /// Every report ends here.
    machine_report completed(machine_report report) const {
        if (report.scenario.workload == workload_kind::machine) report.scenario.state_machine = subject_.name;
        return with_findings(std::move(report), subject_, findings_);
    }

private:
    /// A user waits for the report. Shrinking may take as many events as about a hundred seeds.
    static constexpr std::uint64_t shrink_runs_max = 1000, shrink_events_max = 2'000'000;
    static constexpr std::size_t script_steps_max = 1000;

    bool may_repeat() const { return !evidence_.failed || evidence_.failed->kind != accusation::framework; }

    static machine_report report_of(const scenario& what, const failure& outcome) {
        std::string text = "seed " + std::to_string(what.seed);
        if (outcome.what == exit_class::passed) text += " passed";
        else if (outcome.checker == same_machine::name || outcome.what == exit_class::usage)
            text += ": " + outcome.text;
        else
            text += ": " + named(outcome) +
                    "\nThis is probably a fault of Lockstep, not of the machine. Please report it with the scenario.";
        return {outcome.what == exit_class::passed, what.seed, std::move(text), what};
    }

    machine_report with_fewer_faults(scenario what, const run_result& first, std::optional<accusation> failed) {
        failure outcome = first.outcome;
        std::uint64_t events = 0;
        const auto fails = [&](const scenario& candidate) {
            if (events > shrink_events_max) return false;
            run_result r = run(candidate);
            events += r.events;
            if (!is_alike(r.outcome, outcome)) return false;
            outcome = std::move(r.outcome);
            failed = evidence_.failed;
            return true;
        };
        if (scenario shorter = cut_off(what, first.virtual_time + duration(1)); fails(shorter))
            what = std::move(shorter);
        what = shrinker(std::move(what), fails, shrink_runs_max).run();
        evidence_.failed = failed;
        return explain(what, outcome);
    }

    std::string place_of_crash() const {
        const copy_past& past = evidence_.running;
        const std::string seed = "seed " + std::to_string(seed_);
        if (evidence_.failed) return seed + ": " + evidence_.failed->text;
        if (!past.history) return seed + ": the process crashes.";
        return seed + ": the machine or a check crashes " +
               (past.end() == 0 ? "before any command" : "at " + step_name(subject_, (*past.history)[past.end() - 1])) +
               ".";
    }
    std::string commands_of_crash() const {
        const copy_past& past = evidence_.running;
        if (evidence_.failed)
            return "Then the process crashes. Shrinking leaves commands out, so apply() must accept any command in any "
                   "state.";
        if (!past.history) return "Run this seed in a debugger. Look at `draw` and the machine's constructor first.";
        const accusation failed(accusation::crash, past);
        const machine_script steps = script_shrinker(subject_, seed_, failed).run();
        return steps.empty() ? last_steps(subject_, *past.history, past.end()) : script_text(subject_, steps);
    }

    machine_findings findings_;
    run_evidence evidence_;
    machine_subject subject_;
    simulation simulate_;
    std::uint64_t seed_;  ///< of the present run
    crash_report crash_{[this] { return place_of_crash(); }, [this] { return commands_of_crash(); }};
};

}  // namespace lockstep::sim::detail
