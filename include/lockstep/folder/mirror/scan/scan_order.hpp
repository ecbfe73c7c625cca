// Orders the targets of a scan so that moved directories come first. After `mv a b; mkdir a`, the scan must see `b`
// before `a`. Otherwise it would take the new `a` for the old directory, with all its files removed.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

template <file_system FileSystem>
std::vector<scan_target> moved_directories_first(FileSystem& fs, scan_handles<FileSystem>& handles,
                                                 const local_tree& local, std::vector<scan_target> targets) {
    const auto status_of = [&](const std::string& path) {
        const split_path at(path);
        auto parent = handles.open(at.parent);
        return parent ? fs.status_at(**parent, at.name) : result<file_status>(parent.error());
    };
    std::vector<file_status> replaced;
    for (const scan_target& target : targets) {
        const known_record known = target.inside ? std::nullopt : local.find_path(target.path);
        if (!known || known->type != folder::entry_type::directory) continue;
        const auto now = status_of(target.path);
        if (now && now->type == file_type::directory && !same_inode(*now, known->disk)) replaced.push_back(known->disk);
    }
    if (replaced.empty()) return targets;
    std::vector<scan_target> moved;
    std::vector<scan_target> others;
    for (scan_target& target : targets) {
        const auto now = target.inside || target.path.empty() ? result<file_status>(make_error_code(errc::not_found))
                                                              : status_of(target.path);
        const bool is_moved =
            now && std::ranges::any_of(replaced, [&](const file_status& known) { return same_inode(*now, known); });
        (is_moved ? moved : others).push_back(std::move(target));
    }
    std::ranges::move(others, std::back_inserter(moved));
    return moved;
}

}  // namespace lockstep::sync
