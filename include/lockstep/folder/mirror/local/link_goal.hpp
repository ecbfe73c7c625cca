// Finds the path that a symbolic link points to, if that path is inside the replicated directory. Works on the text of
// the paths only, and does not follow other links on the way.
#pragma once

#include <lockstep/folder/tree/path.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sync {

/// Returns the link's `target` as a path relative to the root, or nothing if it is outside. `directory` contains the
/// link, and is relative to the root. `root` is the root's own path, which is needed for absolute targets.
inline std::optional<std::string> link_goal(std::string_view directory, std::string_view target,
                                            std::string_view root) {
    std::string goal(directory);
    if (target.starts_with('/')) {
        while (root.ends_with('/')) root.remove_suffix(1);
        const bool inside = root.starts_with('/') && target.starts_with(root) &&
                            (target.size() == root.size() || target[root.size()] == '/');
        if (!inside) return std::nullopt;
        target.remove_prefix(root.size());
        goal.clear();
    }
    while (!target.empty()) {
        const auto [name, rest] = folder::split_first(target);
        target = rest;
        if (name.empty() || name == ".") continue;
        if (name == ".." && goal.empty()) return std::nullopt;
        goal = name == ".." ? std::string(folder::split_last(goal).first) : folder::join(goal, name);
    }
    return goal;
}

}  // namespace lockstep::sync
