// The readers of a running host's log. The fault `damage-host` waits for one of them if its number is a multiple of 4.
#pragma once

#include <cstdint>

namespace lockstep::sim {

enum class damage_finder : std::uint8_t { cleaner, running_member, starting_member };

inline bool waits_for_reader(std::uint64_t by) noexcept { return by % 4 == 0; }
inline damage_finder awaited_reader(std::uint64_t by) noexcept { return static_cast<damage_finder>((by / 4 - 1) % 3); }
/// A number that waits for `reader`. `pick` selects the record and the bit.
inline std::int64_t damage_for(damage_finder reader, std::uint64_t pick) noexcept {
    return static_cast<std::int64_t>(4 * (3 * pick + static_cast<std::uint64_t>(reader) + 1));
}

}  // namespace lockstep::sim
