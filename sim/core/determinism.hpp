// Checks that a run of any workload is deterministic. Executes the run twice and compares its event hashes block by
// block. If they differ, searches for the first differing event.
#pragma once

#include <sim/core/block_hashes.hpp>
#include <sim/core/simulation.hpp>

#include <lockstep/base/config.hpp>

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class determinism_check {
public:
    /// Each call of `run` must execute the same run, with the given hooks.
    explicit determinism_check(std::function<run_result(const run_hooks&)> run) : run_(std::move(run)) {}

    /// Returns the result of the first execution. If that passed but the second diverged, returns a failure that shows
    /// both versions of the first differing event. A failed run is not repeated.
    LOCKSTEP_DECL run_result run(const run_hooks& hooks);

    /// If this many further pairs of runs do not reproduce a divergence, it is reported without the exact event.
    static constexpr int pairs_max = 6;

private:
    /// An event and its description from the trace.
    struct told_event {
        ran_event event;
        std::string words;
    };
    /// The result of one execution: all its block hashes, and the events of one block.
    struct pass {
        block_hashes hashes;
        std::vector<told_event> window;
    };

    LOCKSTEP_DECL pass look_at(const event_range& window);
    LOCKSTEP_DECL std::string first_difference(event_range window);
    LOCKSTEP_DECL static std::string difference(const pass& a, const pass& b);
    LOCKSTEP_DECL static std::string describe(const told_event& e);

    static constexpr std::size_t words_max = 300;  ///< an event's description stops growing at this length

    std::function<run_result(const run_hooks&)> run_;
    std::function<void(world&)> prepare_;
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/core/impl/determinism.ipp>
#endif
