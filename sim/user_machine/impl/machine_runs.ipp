#pragma once

#include <sim/user_machine/machine_runs.hpp>

#include <sim/core/seed_range.hpp>
#include <sim/user_machine/explained_runs.hpp>
#include <sim/user_machine/later_replay.hpp>
#include <sim/user_machine/machine_cluster.hpp>
#include <sim/user_machine/store/lone_store_run.hpp>

#include <lockstep/cluster/machine/shape_gate.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace lockstep::sim {
namespace detail {

inline constexpr duration seed_length = std::chrono::seconds(8);  ///< with clients and faults
inline constexpr duration upgrade_length = seed_length * 3 / 4;   ///< leaves time for new commands
inline constexpr std::uint64_t commands_alone_per_seed = 4000;
inline constexpr std::uint64_t seeds_alone_max = 25;  ///< more seeds do not lengthen the run without a cluster

inline run_result simulate_alone(const machine_subject& subject, const scenario& what, const run_hooks& hooks) {
    world w(what.seed);
    machine_subject without_older = subject;
    without_older.older.reset();
    same_machine stored(w, without_older), upgraded(w, subject), newest(w, subject);
    if (subject.kind.open) lone_store_run(w, without_older, stored).run();
    if (subject.older) lone_run(w, subject, upgraded).during_upgrade(what.alone);
    lone_run(w, subject, newest).with_loads(what.alone);
    run_result r;
    r.outcome = w.failed().value_or(failure());
    r.commands_alone = stored.history().size() + upgraded.history().size() + newest.history().size();
    if (hooks.trace) trace_script(*hooks.trace, subject, {}, r.outcome);
    return r;
}

/// Runs the scenarios of one test, until one fails.
class test_runs {
public:
    test_runs(explained_runs& runs, std::uint64_t first, std::uint64_t count)
        : runs_(runs), subject_(runs.subject()), first_(first), count_(count) {}

    machine_report run() {
        later_replay replay(subject_, first_);
        // Two versions that do not fit stop nodes, so the run without a cluster explains them best. It also
        // tells the mistakes of a machine on disk apart.
        const bool begins_alone = subject_.older || subject_.kind.open;
        if (begins_alone) run_alone();
        for (std::uint64_t i = 0; i < count_ && !failed_; ++i) run_cluster(first_ + i);
        if (!begins_alone && !failed_) run_alone();
        if (failed_) return runs_.with_trace(*failed_);
        if (replay.differs())
            return {false, first_,
                    std::string("the same commands give other results a second later.\nLikely cause: ") +
                        causes::impure,
                    lone_scenario()};
        counts_.answers = runs_.findings().answers;
        return {true,
                0,
                std::to_string(count_) + (count_ == 1 ? " seed passed\n" : " seeds passed\n") + to_text(counts_),
                {},
                counts_};
    }

private:
    scenario lone_scenario() const {
        scenario what;
        what.workload = workload_kind::machine;
        what.seed = first_;
        what.alone = std::clamp<std::uint64_t>(count_, 1, seeds_alone_max) * commands_alone_per_seed;
        return what;
    }
    void run_alone() { run_one(lone_scenario()); }
    void run_cluster(std::uint64_t seed) {
        scenario what = draw_machine_scenario(seed);
        if (subject_.older) what.tuned.upgraded_max = upgrade_length;
        run_one(what);
    }
    void run_one(const scenario& what) {
        const run_result r = runs_.run(what);
        counts_.add(r);
        if (r.outcome.what != exit_class::passed) failed_ = runs_.shrink(what, r);
    }

    explained_runs& runs_;
    const machine_subject& subject_;
    std::uint64_t first_, count_;
    test_counts counts_;
    std::optional<machine_report> failed_;
};

/// Why no run is needed to refuse an upgrade; empty if one is.
inline std::string misfit_of_versions(const machine_subject& subject) {
    if (!subject.older) return {};
    if (subject.older->version > subject.kind.version) return "the new machine has a lower `version` than the old one";
    if (!subject.older->open != !subject.kind.open)
        return "no upgrade leads from a machine in memory to one on disk, or back";
    const command_shapes old = shapes_of(*subject.older);
    for (const auto& [version, shape] : shapes_of(subject.kind))
        if (old.contains(version) && shapes_conflict(shape, old.at(version)))
            return "the two machines serialize different types in a command of version " + std::to_string(version) +
                   ", so an upgraded node fails its calls with newer_format.\nLikely cause: " + causes::changed_command;
    return {};
}

/// Fails the test of an upgrade that a node refuses for its types, whatever the runs have shown.
inline machine_report with_changed_types(machine_report report, const machine_subject& subject) {
    if (!subject.older || subject.older->version > subject.kind.version) return report;
    const std::uint32_t version = subject.older->version;
    const machine_layouts stored = subject.older->layouts(version), own = subject.kind.layouts(version);
    std::string retyped = retyped_text("command", version, stored.command, own.command);
    if (retyped.empty()) retyped = retyped_text("state", version, stored.state, own.state);
    if (retyped.empty()) retyped = retyped_text("answer", version, stored.answer, own.answer);
    if (retyped.empty()) return report;
    const std::string refusal = "an upgraded node refuses to start: " + retyped + retyped_advice + ".";
    if (report.passed) return {false, report.seed, refusal, draw_machine_scenario(report.seed)};
    report.text = refusal + "\n" + report.text;
    return report;
}

/// Fails a test whose machine no node would start with. The runs come first, since they show what the loss does.
inline machine_report with_refusal(machine_report report, const machine_subject& subject, const scenario& first) {
    const std::string why(subject.kind.refusal());
    if (why.empty()) return report;
    if (report.passed) return {false, first.seed, "a node refuses to start: " + why, first};
    report.text += "\nA node refuses to start: " + why;
    return report;
}

}  // namespace detail

LOCKSTEP_DECL run_result simulate_machine(const machine_subject& subject, const scenario& what,
                                          const run_hooks& hooks) {
    if (!what.script.empty()) return detail::simulate_script(with_directories(subject), what, hooks);
    if (what.alone != 0) return detail::simulate_alone(with_directories(subject), what, hooks);
    return machine_cluster(with_directories(subject), what, hooks).run();
}

LOCKSTEP_DECL scenario draw_machine_scenario(std::uint64_t seed) {
    return draw_scenario(seed, {.workload = workload_kind::machine, .faulty = detail::seed_length});
}

LOCKSTEP_DECL machine_report check_seeds(const machine_subject& subject, std::uint64_t first, std::uint64_t count) {
    detail::explained_runs runs(subject, first, &simulate_machine);
    if (std::string why = detail::misfit_of_versions(subject); !why.empty())
        return runs.completed(
            detail::with_changed_types({false, first, std::move(why), draw_machine_scenario(first)}, subject));
    machine_report report = detail::test_runs(runs, first, count).run();
    report = detail::with_refusal(std::move(report), subject, draw_machine_scenario(first));
    return runs.completed(detail::with_changed_types(std::move(report), subject));
}

LOCKSTEP_DECL machine_report check_scenario(const machine_subject& subject, const scenario& what,
                                            const run_hooks& hooks) {
    if (what.workload != workload_kind::machine)
        return {false, what.seed, "the scenario lacks the line \"workload machine\"", what};
    detail::explained_runs runs(subject, what.seed, &simulate_machine);
    if (std::string why = detail::misfit_of_versions(subject); !why.empty())
        return runs.completed(detail::with_changed_types({false, what.seed, std::move(why), what}, subject));
    seed_range seeds(what, seed_range::extent::until_met);
    while (!seeds.is_decided()) seeds.add(runs.run(seeds.next(), hooks));
    machine_report report = runs.with_trace(runs.explain(with_seed(what, seeds.seed()), seeds.result().outcome));
    report = detail::with_refusal(std::move(report), subject, what);
    return runs.completed(detail::with_changed_types(std::move(report), subject));
}

}  // namespace lockstep::sim
