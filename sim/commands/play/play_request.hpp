// The arguments of the command `play`.
#pragma once

#include <lockstep/base/time.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::sim::commands {

inline constexpr std::size_t play_scenario_mib_max = 1;
inline constexpr std::size_t play_trace_mib_max = 64;

/// What one run may take.
struct play_limits {
    duration time = std::chrono::seconds(30);
    std::uint64_t memory_mib = 2048;
};

struct play_request {
    std::string start_json;  ///< the scenarios `opening`, `blank` and `stories`, for the page
    std::uint16_t port = 0;
    play_limits limits;
};

/// Returns an exit code if the command is over, after its help or a complaint.
std::optional<int> parse_play_request(int argc, char** argv, play_request& out);

/// Turns a command that repeats a run into the command that opens that run.
std::string play_command_of(std::string repeating);

}  // namespace lockstep::sim::commands
