// Runs the unchanged machine of a lockstep::cluster on simulated nodes, through crashes, partitions, failing disks,
// snapshots, changes of members and upgrades. See docs/simulating_your_code.md.
//
//     lockstep::sim::machine_test<kv> test;
//     test.draw = [](lockstep::random_generator& r) { return kv::command{std::to_string(r.below(9)), "x"}; };
//     const lockstep::sim::machine_report report = lockstep::sim::check_machine(test);
#pragma once

#include <sim/user_machine/machine_runs.hpp>

#include <cstdint>
#include <functional>

namespace lockstep::sim {

template <replicable Machine>
struct machine_test {
    /// Makes a command. It must take all its choices from the generator, so that a seed can be repeated.
    std::function<typename Machine::command(random_generator&)> draw{};
    /// Optional. Must be true after each apply(), and after each load of a snapshot.
    std::function<bool(const Machine&)> holds{};
    std::uint64_t first_seed = 0;
    std::uint64_t seeds = 1000;
};

inline constexpr const char* without_draw_text = "machine_test::draw is not set";

/// Runs the seeds until one fails, and shrinks that one. An exception of `draw` or of the machine's constructor reaches
/// the caller. Only one thread of a process may simulate at a time.
template <replicable Machine>
machine_report check_machine(const machine_test<Machine>& test) {
    if (!test.draw) return {false, test.first_seed, without_draw_text, {}};
    return check_seeds(subject_of<Machine>(test.draw, test.holds), test.first_seed, test.seeds);
}

/// Runs one scenario, such as that of a report. `hooks.log` gets the nodes' messages.
template <replicable Machine>
machine_report check_machine(const machine_test<Machine>& test, const scenario& what, const run_hooks& hooks = {}) {
    if (!test.draw) return {false, what.seed, without_draw_text, what};
    return check_scenario(subject_of<Machine>(test.draw, test.holds), what, hooks);
}

/// As check_machine(), but the nodes of each seed begin with `Old`, and restart one by one with `New`.
/// `test.draw` should make old and new commands. `Old` gets the bytes of the old ones.
template <replicable Old, replicable New>
machine_report check_upgrade(const machine_test<New>& test) {
    if (!test.draw) return {false, test.first_seed, without_draw_text, {}};
    return check_seeds(subject_of<New>(test.draw, test.holds, kind_of<Old>()), test.first_seed, test.seeds);
}

/// Runs the scenario of a report of check_upgrade().
template <replicable Old, replicable New>
machine_report check_upgrade(const machine_test<New>& test, const scenario& what, const run_hooks& hooks = {}) {
    if (!test.draw) return {false, what.seed, without_draw_text, what};
    return check_scenario(subject_of<New>(test.draw, test.holds, kind_of<Old>()), what, hooks);
}

}  // namespace lockstep::sim
