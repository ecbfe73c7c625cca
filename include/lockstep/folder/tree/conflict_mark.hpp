// Reads the names of conflict copies, which conflict_name() in apply.hpp writes.
#pragma once

#include <lockstep/base/ids.hpp>

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::folder {

/// The fields in the name of a conflict copy: the node that made the edit, and the log index of the conflict.
struct conflict_mark {
    node_id node;
    log_index index;
    friend bool operator==(const conflict_mark&, const conflict_mark&) = default;
};

/// Parses the name of a conflict copy; returns nothing for other names. A conflict copy of a conflict copy has
/// ".conflict-n" in its name more than once; the last occurrence counts.
inline std::optional<conflict_mark> conflict_mark_of(std::string_view name) noexcept {
    static constexpr std::string_view begin = ".conflict-n";
    const auto at = name.rfind(begin);
    if (at == std::string_view::npos) return std::nullopt;
    const char* const end = name.data() + name.size();
    std::uint64_t node = 0, index = 0;
    const auto first = std::from_chars(name.data() + at + begin.size(), end, node);
    if (first.ec != std::errc{} || first.ptr == end || *first.ptr != '-') return std::nullopt;
    const auto second = std::from_chars(first.ptr + 1, end, index);
    if (second.ec != std::errc{} || index == 0) return std::nullopt;
    return conflict_mark{node_id(node), log_index(index)};
}

/// `path` with the name of the original in the place of each conflict copy. A long name that was cut stays cut.
/// With `was_hidden`, a copy also loses its leading dot.
inline std::string without_conflict_marks(std::string path, bool was_hidden = false) {
    for (auto at = path.find(".conflict-n"); at != path.npos; at = path.find(".conflict-n", at)) {
        const std::string_view mark = std::string_view(path).substr(at, path.find_first_of("./", at + 1) - at);
        if (!conflict_mark_of(mark)) {
            ++at;
            continue;
        }
        const std::size_t name = path.rfind('/', at) + 1;
        path.erase(at, mark.size());
        if (!was_hidden || name == at || path[name] != '.') continue;
        path.erase(name, 1);
        --at;
    }
    return path;
}

inline bool is_copy_of(const std::string& path, std::string_view original) {
    return conflict_mark_of(path) && without_conflict_marks(path) == original;
}

}  // namespace lockstep::folder
