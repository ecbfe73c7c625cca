// Runs the unchanged machine of a lockstep::cluster on simulated nodes, through crashes, partitions, failing disks,
// snapshots, changes of members and upgrades. See docs/simulating_your_code.md.
//
//     lockstep::sim::machine_test<kv> test;
//     test.draw = [](lockstep::random_generator& r) { return kv::command{std::to_string(r.below(9)), "x"}; };
//     const lockstep::sim::machine_report report = lockstep::sim::check_machine(test);
#pragma once

#include <sim/user_machine/machine_runs.hpp>

#include <lockstep/cluster/machine/fitting_machine.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace lockstep::sim {

/// One step of the machine: a command, or a call of on_time(). It is valid only within the check that gets it.
template <class Machine>
struct transition {
    const Machine& before;
    const Machine& after;
    apply_context at;
    const typename Machine::command* command = nullptr;  ///< null for on_time()
    const typename Machine::answer* answer = nullptr;    ///< null for on_time()
};

template <lockstep::detail::names_commands Machine>
struct machine_test {
    static_assert(lockstep::detail::reject_machine<Machine>());

    /// Makes a command. It must take all its choices from the generator, so that a seed can be repeated.
    std::function<typename Machine::command(random_generator&)> draw{};
    /// Optional. Must be true after each apply(), and after each load of a snapshot. May return a reason instead.
    std::function<judgement(const Machine&)> holds{};
    std::uint64_t first_seed = 0;
    std::uint64_t seeds = 1000;
    /// Replaces `draw`. It also sees the reference machine, and its last 64 answers, oldest first.
    std::function<typename Machine::command(random_generator&, const Machine&,
                                            const std::deque<typename Machine::answer>&)>
        draw_from{};
    /// Optional. Must be true for each command. May return a reason instead.
    std::function<judgement(const Machine& before, const typename Machine::command&, const typename Machine::answer&,
                            const Machine& after)>
        check_step{};
    /// Optional. Reads a part of the state, as a client would. All copies of the machine must give the same text.
    std::function<std::string(const Machine&, random_generator&)> read{};
    /// Optional. Like `check_step`, but it also judges on_time(), and gets the log index and the cluster's time.
    std::function<judgement(const transition<Machine>&)> check_transition{};
};

inline constexpr const char* without_draw_text = "machine_test::draw is not set";

namespace detail {

/// A machine that does not fit gets only the error of reject_machine().
template <class M>
machine_subject subject_of_test(const machine_test<M>&) {
    return {};
}
/// `test` must outlive the result.
template <replicable M>
machine_subject subject_of_test(const machine_test<M>& test) {
    static constexpr auto typed = [](const void* m) -> const M& { return *static_cast<const M*>(m); };
    machine_subject s = subject_of<M>(test.draw, test.holds);
    if (test.draw_from) {
        s.remember = &remember<M>;
        s.draw_from = [&test](random_generator& random, const void* m, recent_answers& recent) {
            return erased<M>(test.draw_from(random, typed(m), answers_in<M>(recent)));
        };
    }
    if (test.check_step)
        s.check_step = [&test](const void* before, const drawn_command& c, const shared_bytes& answer,
                               const void* after) {
            return test.check_step(typed(before), *static_cast<const typename M::command*>(c.original.get()),
                                   decoded<typename M::answer>(answer, version_of_machine<M>()), typed(after));
        };
    if (test.check_transition)
        s.check_transition = [&test](const void* before, const apply_context& at, const drawn_command* c,
                                     const shared_bytes& encoded_answer, const void* after) {
            if (!c) return test.check_transition({typed(before), typed(after), at});
            const auto* const command = static_cast<const typename M::command*>(c->original.get());
            const auto answer = decoded<typename M::answer>(encoded_answer, version_of_machine<M>());
            return test.check_transition({typed(before), typed(after), at, command, std::addressof(answer)});
        };
    if (test.read) s.read = [&test](const void* m, random_generator& random) { return test.read(typed(m), random); };
    else if constexpr (!lockstep::detail::has_digest<M>) s.compare_fields = &compare_fields<M>;
    return s;
}

template <class Old, class New>
machine_subject subject_of_upgrade(const machine_test<New>& test) {
    static_assert(lockstep::detail::reject_machine<Old>());
    machine_subject s = subject_of_test(test);
    if constexpr (replicable<Old>) s.older = kind_of<Old>();
    return s;
}

}  // namespace detail

/// Runs the seeds until one fails, and shrinks that one. An exception of `draw` or of the machine's constructor reaches
/// the caller. Only one thread of a process may simulate at a time. A crash, such as a failed assert, still ends the
/// process, after a report on stderr.
template <lockstep::detail::names_commands Machine>
machine_report check_machine(const machine_test<Machine>& test) {
    if (!test.draw && !test.draw_from) return {false, test.first_seed, without_draw_text, {}};
    return check_seeds(detail::subject_of_test(test), test.first_seed, test.seeds);
}

/// Runs one scenario, such as that of a report. `hooks.log` gets the nodes' messages.
template <lockstep::detail::names_commands Machine>
machine_report check_machine(const machine_test<Machine>& test, const scenario& what, const run_hooks& hooks = {}) {
    if (!test.draw && !test.draw_from) return {false, what.seed, without_draw_text, what};
    return check_scenario(detail::subject_of_test(test), what, hooks);
}

/// As check_machine(), but the nodes of each seed begin with `Old`, and restart one by one with `New`.
/// `test.draw` should make old and new commands. `Old` gets the bytes of the old ones.
template <lockstep::detail::names_commands Old, lockstep::detail::names_commands New>
machine_report check_upgrade(const machine_test<New>& test) {
    if (!test.draw && !test.draw_from) return {false, test.first_seed, without_draw_text, {}};
    return check_seeds(detail::subject_of_upgrade<Old>(test), test.first_seed, test.seeds);
}

/// Runs the scenario of a report of check_upgrade().
template <lockstep::detail::names_commands Old, lockstep::detail::names_commands New>
machine_report check_upgrade(const machine_test<New>& test, const scenario& what, const run_hooks& hooks = {}) {
    if (!test.draw && !test.draw_from) return {false, what.seed, without_draw_text, what};
    return check_scenario(detail::subject_of_upgrade<Old>(test), what, hooks);
}

}  // namespace lockstep::sim
