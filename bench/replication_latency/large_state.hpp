// What a large state costs a `lockstep::cluster`: a restart, and a snapshot under load.
#pragma once

#include "measure.hpp"

#include <cstdint>
#include <filesystem>
#include <vector>

namespace bench {

/// Sends the commands to a map of that size. Then kills a follower, and starts it again.
std::vector<expectation> measure_restart(std::uint64_t commands, std::uint64_t state_bytes,
                                         const std::filesystem::path& directory);

/// Fills a map of that size. Then the leader saves a snapshot, while it answers commands.
std::vector<expectation> measure_saving(std::uint64_t state_bytes, const std::filesystem::path& directory);

}  // namespace bench
