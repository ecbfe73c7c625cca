// Finds files that changed without an event, for example through a new hard link outside the root. This takes one stat
// for each file, so barriers use it only up to `barrier_files_max` files. Blocking: runs on a lane.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Scans of the files whose stat result differs from their local record, or whose timestamps are too recent to be
/// trusted. Omits missing files and directories, since events report those. Includes all that a failed call hides.
/// Looks only at and below `paths`.
template <file_system FileSystem>
std::vector<scan_target> unseen_changes(FileSystem& fs, const root_location& where, const local_tree& known,
                                        std::int64_t grain_ns, const std::set<std::string>& paths = {""}) {
    using lockstep::detail::is_transient;
    std::vector<scan_target> changed;
    auto root = open_root(fs, where);
    if (is_transient(root.error())) changed.push_back(whole_directory());
    if (!root) return changed;
    const std::int64_t now_ns = fs.clock_ns();
    std::vector<std::pair<entry_id, std::string>> directories{{root_entry, {}}};
    while (!directories.empty()) {
        const auto [id, path] = std::move(directories.back());
        directories.pop_back();
        auto opened = fs.open_directory_at(root->root, path);
        if (is_transient(opened.error())) changed.push_back({.path = path, .inside = true, .deep = true});
        if (!opened) continue;
        for (entry_id child : known.children(id)) {
            const local_record record = *known.find(child);
            std::string name = folder::join(path, record.where.name);
            if (std::ranges::none_of(paths, [&](const auto& top) { return folder::overlaps(name, top); })) continue;
            if (record.type == folder::entry_type::directory) {
                directories.emplace_back(child, std::move(name));
                continue;
            }
            if (record.type != folder::entry_type::file) continue;
            const bool tells = record.stamps_trusted || stamps_reveal_writes(record.disk, now_ns, grain_ns);
            const auto now = status_at(fs, *opened, record.where.name, tells ? &record.disk : nullptr);
            const bool may_differ = now ? !(tells && same_state(*now, record.disk)) : is_transient(now.error());
            if (may_differ) changed.push_back({.path = std::move(name)});
        }
    }
    return changed;
}

}  // namespace lockstep::sync
