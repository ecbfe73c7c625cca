// Counts the known entries that are left in a root whose marker is gone. If none of the files is left, somebody has
// emptied the directory, and the removals are held. Blocking: runs on a lane.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/path_statuses.hpp>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct root_survey {
    std::size_t present = 0;  ///< known entries whose paths exist
    /// If the root was emptied: the missing entries, without those below them. Otherwise empty.
    std::vector<entry_id> emptied;
};

/// Leaves out entries that are already held or in staging, and those on other disks, which `rsync -x` spares.
template <file_system FileSystem>
result<root_survey> survey_root(FileSystem& fs, typename FileSystem::directory& root, const local_tree& local) try {
    struct place {
        entry_id id;
        std::string path;
        bool exists;
    };
    path_statuses<FileSystem> paths(fs, root);
    root_survey out;
    std::size_t files = 0, files_present = 0;
    for (std::vector<place> open{{root_entry, "", true}}; !open.empty();) {
        const place above = std::move(open.back());
        open.pop_back();
        for (const entry_id id : local.children(above.id)) {
            const local_record record = *local.find(id);
            if (record.held != hold::none) continue;
            std::string path = folder::join(above.path, record.where.name);
            const bool exists = above.exists && paths.find(path).has_value();
            if (exists && record.disk.mount == mount_point::yes) continue;
            if (exists) ++out.present;
            else if (above.exists) out.emptied.push_back(id);
            if (record.type == folder::entry_type::directory) {
                open.push_back({id, std::move(path), exists});
                continue;
            }
            ++files;
            if (exists) ++files_present;
        }
    }
    // `find -type f -delete` leaves the directories, so they count only in a tree without files.
    if ((files != 0 ? files_present : out.present) != 0) out.emptied.clear();
    return out;
} catch (const detail::shortage& met) {
    return met.why;
}

}  // namespace lockstep::sync
