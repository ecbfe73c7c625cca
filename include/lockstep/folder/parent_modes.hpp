// The modes of the directories above an edited file. An edit carries them, since it recreates removed directories.
#pragma once

#include <lockstep/folder/entry.hpp>

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

namespace lockstep::folder {

/// The mode of a recreated directory, if the command names none.
inline constexpr std::uint32_t made_directory_mode = 0755;

namespace detail {

/// One mode for each directory of a path, from the top down. Empty if all have made_directory_mode.
using parent_modes = std::vector<std::uint16_t>;

inline std::size_t parents_in(std::string_view path) noexcept {
    return static_cast<std::size_t>(std::ranges::count(path, '/'));
}

/// The modes above `path`, whose directory is `parent` in a local or committed tree. During a move, the path may be
/// deeper than the tree shows. Its further directories get the outermost known mode.
template <class Tree>
parent_modes modes_above(const Tree& known, entry_id parent, std::string_view path) {
    parent_modes modes(parents_in(path));
    std::uint32_t mode = made_directory_mode;
    for (auto at = modes.rbegin(); at != modes.rend(); ++at) {
        if (const auto directory = known.find(parent)) {
            mode = directory->mode;
            parent = directory->where.parent;
        }
        *at = static_cast<std::uint16_t>(mode);
    }
    const bool are_plain = std::ranges::all_of(modes, [](std::uint32_t m) { return m == made_directory_mode; });
    return are_plain ? parent_modes() : modes;
}

}  // namespace detail

}  // namespace lockstep::folder
