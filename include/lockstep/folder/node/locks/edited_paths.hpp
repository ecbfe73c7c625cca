// Sums up the edits under a lock in a few paths. Barriers for these paths then cover the edits, and little else.
#pragma once

#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>

namespace lockstep::detail {

/// Each path costs the client a barrier.
inline constexpr std::size_t edited_paths_max = 4;

/// Makes sure that `path` is within one of `paths`. If they become too many, the deepest gives way to its directory.
inline void add_edited_path(std::set<std::string>& paths, std::string path) {
    while (std::ranges::none_of(paths, [&](const std::string& top) { return folder::is_within(path, top); })) {
        std::erase_if(paths, [&](const std::string& below) { return folder::is_within(below, path); });
        paths.insert(path);
        if (paths.size() <= edited_paths_max) return;
        const auto deepest = paths.extract(std::ranges::max_element(paths, {}, folder::depth_of));
        path = folder::split_last(deepest.value()).first;
    }
}

}  // namespace lockstep::detail
