#pragma once

#include <sim/user_machine/machine_runs.hpp>

#include <sim/seed_range.hpp>
#include <sim/shrink.hpp>
#include <sim/user_machine/later_replay.hpp>
#include <sim/user_machine/machine_cluster.hpp>
#include <sim/user_machine/store/lone_store_run.hpp>

#include <lockstep/machine/class_version_warning.hpp>
#include <lockstep/machine/shape_gate.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace lockstep::sim {
namespace detail {

inline constexpr duration seed_length = std::chrono::seconds(8);  ///< with clients and faults
/// A user waits for the report. Shrinking may take as many events as about a hundred seeds.
inline constexpr std::uint64_t shrink_runs_max = 1000;
inline constexpr std::uint64_t shrink_events_max = 2'000'000;
inline constexpr duration upgrade_length = seed_length * 3 / 4;  ///< leaves time for new commands
inline constexpr std::uint64_t commands_alone_per_seed = 4000;
inline constexpr std::uint64_t seeds_alone_max = 25;  ///< more seeds do not lengthen the run without a cluster
inline constexpr std::uint64_t draws_for_old_command_max = 1000;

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

inline run_result simulate_alone(const machine_subject& subject, const scenario& what) {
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
    return r;
}

/// Runs the scenarios of one test, until one fails.
class test_runs {
public:
    test_runs(const machine_subject& subject, std::uint64_t first, std::uint64_t count)
        : subject_(subject), first_(first), count_(count) {}

    machine_report run() {
        later_replay replay(subject_, world(first_).fork("later replay"));
        // Two versions that do not fit stop nodes, so the run without a cluster explains them best. It also
        // tells the mistakes of a machine on disk apart.
        const bool begins_alone = subject_.older || subject_.kind.open;
        if (begins_alone) run_alone();
        for (std::uint64_t i = 0; i < count_ && !failed_; ++i) run_cluster(first_ + i);
        if (!begins_alone && !failed_) run_alone();
        if (failed_) return *failed_;
        if (replay.differs())
            return {false, first_,
                    std::string("the same commands give other results a second later.\nLikely cause: ") +
                        causes::impure,
                    lone_scenario()};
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
    void run_alone() {
        const run_result r = simulate_machine(subject_, lone_scenario());
        counts_.add(r);
        if (r.outcome.what != exit_class::passed) failed_ = report_of(lone_scenario(), r.outcome);
    }
    void run_cluster(std::uint64_t seed) {
        scenario what = draw_machine_scenario(seed);
        if (subject_.older) what.tuned.upgraded_max = upgrade_length;
        const run_result r = simulate_machine(subject_, what);
        counts_.add(r);
        if (r.outcome.what != exit_class::passed) failed_ = shrunk(subject_, std::move(what), r);
    }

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

inline bool draws_old_commands(const machine_subject& subject) {
    random_generator random;
    for (std::uint64_t i = 0; i < draws_for_old_command_max; ++i)
        if (subject.draw(random).encoded.version <= subject.older->version) return true;
    return false;
}

/// Call after the runs: a class version may show only in their data.
inline machine_report with_warnings(const machine_subject& subject, machine_report report) {
    if (!subject.older) return report;
    if (!draws_old_commands(subject))
        report.text += "\nWarning: `draw` makes no command of the old version, so the old machine applies none.";
    if (subject.kind.has_class_versions() || subject.older->has_class_versions())
        report.text += std::string("\nWarning: ") + class_version_warning::text + ".";
    return report;
}

}  // namespace detail

LOCKSTEP_DECL run_result simulate_machine(const machine_subject& subject, const scenario& what,
                                          const run_hooks& hooks) {
    if (what.alone != 0) return detail::simulate_alone(with_directories(subject), what);
    return machine_cluster(with_directories(subject), what, hooks).run();
}

LOCKSTEP_DECL scenario draw_machine_scenario(std::uint64_t seed) {
    return draw_scenario(seed, {.workload = workload_kind::machine, .faulty = detail::seed_length});
}

LOCKSTEP_DECL machine_report check_seeds(const machine_subject& subject, std::uint64_t first, std::uint64_t count) {
    if (std::string why = detail::misfit_of_versions(subject); !why.empty())
        return detail::with_warnings(subject, {false, first, std::move(why), draw_machine_scenario(first)});
    return detail::with_warnings(subject, detail::test_runs(with_directories(subject), first, count).run());
}

LOCKSTEP_DECL machine_report check_scenario(const machine_subject& subject, const scenario& what,
                                            const run_hooks& hooks) {
    if (what.workload != workload_kind::machine)
        return {false, what.seed, "the scenario lacks the line \"workload machine\"", what};
    if (std::string why = detail::misfit_of_versions(subject); !why.empty())
        return detail::with_warnings(subject, {false, what.seed, std::move(why), what});
    seed_range seeds(what, seed_range::extent::until_met);
    while (!seeds.is_decided()) seeds.add(simulate_machine(subject, seeds.next(), hooks));
    return detail::with_warnings(subject, detail::report_of(with_seed(what, seeds.seed()), seeds.result().outcome));
}

}  // namespace lockstep::sim
