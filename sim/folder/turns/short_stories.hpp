// All stories of two edits. Either the edits race, or a node crashes during the first, and misses the second.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>
#include <functional>
#include <vector>

namespace lockstep::sim::turns {

enum class plot : std::uint8_t { race, author_crashes, receiver_crashes };

struct short_story {
    plot kind = plot::race;
    std::size_t first = 0, second = 0;  ///< the numbers of the edits
    outage how = outage::process;
    /// 0: just after the edit. Otherwise at this sync, or after the edit's barrier if there are fewer.
    std::uint64_t sync = 0;
    bool by_snapshot = false;
    bool on_servers = false;  ///< with owners, attributes and hidden conflicts, and with other edits
};

/// `count_syncs` runs a scenario, and returns its `armed_calls`. The stories and their order depend only on that.
std::vector<short_story> short_stories(std::uint64_t seed,
                                       const std::function<std::uint64_t(const scenario&)>& count_syncs);
scenario scenario_of(const short_story& story, std::uint64_t seed);

}  // namespace lockstep::sim::turns
