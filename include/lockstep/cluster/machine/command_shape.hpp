// The shape of the user's command: hashes of the types that its serialize() visits. Two programs whose shapes conflict
// cannot read each other's commands. Format: docs/internals/formats/machines.md.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

namespace lockstep {

/// One part for the command, and one for each alternative of each variant in it. Maps a hash of the part's place to a
/// hash of its fields.
using command_shape = std::map<std::uint64_t, std::uint64_t>;
using command_shapes = std::map<std::uint32_t, command_shape>;  ///< by the version of the command

inline constexpr std::size_t shape_parts_max = 1024;      ///< further alternatives are not compared
inline constexpr std::uint32_t shaped_versions_max = 16;  ///< version 1, and the newest ones
/// A member whose machine has time tells an empty shape under this version, which no command has.
inline constexpr std::uint32_t timed_shape_version = 0;

/// An alternative that only one of the two has is no conflict.
inline bool shapes_conflict(const command_shape& a, const command_shape& b) {
    return std::ranges::any_of(a, [&](const auto& part) {
        const auto other = b.find(part.first);
        return other != b.end() && other->second != part.second;
    });
}

}  // namespace lockstep
