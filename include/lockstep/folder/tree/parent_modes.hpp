// The modes and metadata of the directories above an edited file. An edit carries them to recreate removed directories.
#pragma once

#include <lockstep/folder/tree/entry.hpp>

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

namespace lockstep::folder {

/// The mode of a recreated directory, if the command names none.
inline constexpr std::uint32_t made_directory_mode = 0755;

namespace detail {

struct parent_mode {
    parent_mode(std::uint32_t bits = made_directory_mode, shared_metadata value = {})
        : mode(static_cast<std::uint16_t>(bits)), metadata(std::move(value)) {}
    std::uint16_t mode;
    shared_metadata metadata;
    friend bool operator==(const parent_mode&, const parent_mode&) = default;
};

/// One for each directory of a path, from the top down. Empty if all have made_directory_mode and no metadata.
using parent_modes = std::vector<parent_mode>;

/// Each edit repeats this metadata, so large attributes are left out. A directory whose ACLs find no room is private.
inline void limit_metadata(parent_modes& parents) {
    constexpr std::size_t with_xattrs_bytes_max = 1024;
    std::size_t room = 2 * acls_bytes_max;
    for (parent_mode& parent : parents) {
        if (!parent.metadata) continue;
        if (encode_metadata(*parent.metadata).size() > with_xattrs_bytes_max)
            parent.metadata = parent.metadata->only(~xattrs_part);
        const std::size_t bytes = encode_metadata(*parent.metadata).size();
        if (bytes <= room) room -= bytes;
        else parent = {parent.mode & 0700u, parent.metadata->only(owner_part)};
    }
}

inline std::size_t parents_in(std::string_view path) noexcept {
    return static_cast<std::size_t>(std::ranges::count(path, '/'));
}

/// The modes above `path`, whose directory is `parent` in a local or committed tree. During a move, the path may be
/// deeper than the tree shows. Its further directories get the outermost known mode.
template <class Tree>
parent_modes modes_above(const Tree& known, entry_id parent, std::string_view path) {
    parent_modes modes(parents_in(path));
    parent_mode mode;
    for (auto at = modes.rbegin(); at != modes.rend(); ++at) {
        if (const auto directory = known.find(parent)) {
            mode = {directory->mode, directory->metadata};
            parent = directory->where.parent;
        }
        *at = mode;
    }
    limit_metadata(modes);
    const bool are_plain = std::ranges::all_of(modes, [](const parent_mode& m) { return m == parent_mode(); });
    return are_plain ? parent_modes() : modes;
}

}  // namespace detail

}  // namespace lockstep::folder
