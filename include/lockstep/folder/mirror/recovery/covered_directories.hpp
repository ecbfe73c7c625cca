// Finds recorded directories that a mount hides. Their files have not moved, and return with the unmount. Blocking.
#pragma once

#include <lockstep/folder/mirror/recovery/disk.hpp>

#include <map>

namespace lockstep::sync::detail {

/// Remembers its answers, so each object serves one phase of recovery.
template <file_system FileSystem>
class covered_directories {
public:
    explicit covered_directories(recovering_disk<FileSystem>& disk) : disk_(disk) {}

    /// Whether a mount hides a directory or one above it.
    bool contains(const local_tree& tree, entry_id directory) {
        const known_record known = tree.find(directory);
        const auto path = known ? tree.path_of(directory) : std::nullopt;
        if (!path) return false;
        const auto [answer, is_new] = answers_.try_emplace(directory);
        if (!is_new) return answer->second;
        const auto now = disk_.status_of(*path);
        answer->second = now ? now->mount == mount_point::yes && !same_inode(*now, known->disk)
                             : contains(tree, known->where.parent);
        return answer->second;
    }

private:
    recovering_disk<FileSystem>& disk_;
    std::map<entry_id, bool> answers_;
};

}  // namespace lockstep::sync::detail
