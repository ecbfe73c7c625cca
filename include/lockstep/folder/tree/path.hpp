// The rules for names and paths. Both are plain bytes without a fixed encoding or normalisation: names that look alike
// (NFC and NFD) are different. Paths are relative to the root, with names joined by '/'. The root is "".
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::folder {

inline constexpr std::size_t name_bytes_max = 255;
/// The maximum number of components in a path. It bounds every walk from an entry to the root.
inline constexpr std::size_t depth_max = 128;
/// Longest path that a command may name. It is below PATH_MAX to leave room for the suffixes of conflict copies.
inline constexpr std::size_t path_bytes_max = 3072;
/// The node's own directory at the top level. Never replicated.
inline constexpr std::string_view reserved_name = ".lockstep";

inline bool valid_name(std::string_view name) noexcept {
    return !name.empty() && name.size() <= name_bytes_max && name != "." && name != ".." && !name.contains('/') &&
           !name.contains('\0');
}

/// Splits a path into the directory ("" if none) and the last name.
inline std::pair<std::string_view, std::string_view> split_last(std::string_view path) noexcept {
    const auto slash = path.rfind('/');
    if (slash == std::string_view::npos) return {std::string_view{}, path};
    return {path.substr(0, slash), path.substr(slash + 1)};
}

/// Splits a path into the first name and the rest ("" if none).
inline std::pair<std::string_view, std::string_view> split_first(std::string_view path) noexcept {
    const auto slash = path.find('/');
    if (slash == std::string_view::npos) return {path, std::string_view{}};
    return {path.substr(0, slash), path.substr(slash + 1)};
}

inline std::string join(std::string_view directory, std::string_view name) {
    std::string path(directory);
    if (!path.empty() && !name.empty()) path += '/';
    path += name;
    return path;
}

/// Whether `path` is `top` or below it. Every path is within the root.
inline bool is_within(std::string_view path, std::string_view top) noexcept {
    return top.empty() || (path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/'));
}

/// Whether one path is at, above or below the other.
inline bool overlaps(std::string_view a, std::string_view b) noexcept { return is_within(a, b) || is_within(b, a); }

/// Number of names in a path.
inline std::size_t depth_of(std::string_view path) noexcept {
    return path.empty() ? 0 : 1 + static_cast<std::size_t>(std::count(path.begin(), path.end(), '/'));
}

/// Whether a path is neither too long nor too deep.
inline bool is_within_limits(std::string_view path) noexcept {
    return path.size() <= path_bytes_max && depth_of(path) <= depth_max;
}

/// Whether the path is the reserved directory or inside it.
inline bool is_reserved(std::string_view path) noexcept { return split_first(path).first == reserved_name; }

/// Whether a user may ask about the path: it is the root, or one that a tree can hold. There is no limit of length,
/// since the path of a conflict copy can be longer than a command may name.
inline bool is_tree_path(std::string_view path) noexcept {
    if (is_reserved(path) || path.ends_with('/')) return false;
    for (; !path.empty(); path = split_first(path).second)
        if (!valid_name(split_first(path).first)) return false;
    return true;
}

/// Whether the path consists of valid names, is within the limits, and is neither reserved nor the root.
inline bool valid_path(std::string_view path) noexcept {
    return !path.empty() && is_within_limits(path) && is_tree_path(path);
}

}  // namespace lockstep::folder
