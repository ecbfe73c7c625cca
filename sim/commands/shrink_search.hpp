// Searches for a small scenario that fails like a given one. It writes the faults that struck as single lines, and
// then leaves out lines: first by reductions.hpp, and then by shrink.hpp.
#pragma once

#include <sim/core/run_result.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>

namespace lockstep::sim::commands {

struct shrunk_run {
    scenario what;
    run_result result;
    std::uint64_t runs = 0;  ///< that the search has taken
};

struct shrink_limits {
    std::size_t jobs = 1;  ///< with more than one, the result depends on which run ends first
    std::uint64_t runs_max = 0;
    std::function<bool()> is_over;
};

/// Each run has its own process. Shows its progress on a terminal.
shrunk_run search_smaller(shrunk_run failed, const shrink_limits& limits);

}  // namespace lockstep::sim::commands
