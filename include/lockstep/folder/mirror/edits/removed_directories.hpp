// Remembers the last rights of removed directories. A program may still write to a file that was replaced in one of
// them long before. That edit brings the directory back, and must not undo a chmod from the time in between. Pure.
#pragma once

#include <lockstep/folder/tree/parent_modes.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <string>
#include <utility>

namespace lockstep::sync::detail {

class removed_directories {
public:
    static constexpr std::size_t count_max = 1024;

    /// `modes` are those above a file in the directory.
    void add(entry_id id, std::string path, folder::detail::parent_modes modes) {
        if (newest_first_.size() == count_max) newest_first_.pop_back();
        newest_first_.push_front({id, std::move(path), std::move(modes)});
    }

    /// Null unless the directory was at this path when it was removed.
    const folder::detail::parent_modes* find(entry_id id, const std::string& path) const {
        const auto at = std::ranges::find(newest_first_, id, &removed::id);
        return at != newest_first_.end() && at->path == path ? &at->modes : nullptr;
    }

private:
    struct removed {
        entry_id id;
        std::string path;
        folder::detail::parent_modes modes;
    };
    std::deque<removed> newest_first_;
};

}  // namespace lockstep::sync::detail
