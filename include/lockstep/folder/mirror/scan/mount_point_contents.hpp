// Finds replicated files that a user moved into the mount point of an absent disk. Nothing there is replicated, and the
// disk hides it when it returns. So such a move must not count as a removal. Blocking: a part of the scanner.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// The most names that one scan examines in the mount points of absent disks.
inline constexpr std::size_t mount_point_names_max = 10'000;

class mount_point_contents {
public:
    /// Lists everything below the paths of `away` whose disk is absent.
    template <file_system FileSystem>
    mount_point_contents(FileSystem& fs, typename FileSystem::directory& root,
                         const std::map<std::string, hold>& away) {
        std::vector<std::string> pending;
        for (const auto& [path, why] : away)
            if (why == hold::disk_absent) pending.push_back(path);
        while (!pending.empty() && !is_incomplete_) {
            const std::string path = std::move(pending.back());
            pending.pop_back();
            list(fs, root, path, pending);
        }
    }

    /// Whether the file or directory itself was renamed to one of the mount points.
    bool has_inode(const local_record& record) const {
        const auto [from, to] = by_inode_.equal_range(record.disk.inode);
        return std::any_of(from, to, [&](const auto& found) { return same_inode(found.second, record.disk); });
    }

    /// Whether the entry, or anything below it, may be in one of the mount points. A move from another file system
    /// makes a copy, which keeps the size, and the name or the mtime.
    bool may_have(const local_tree& local, const local_record& record) const {
        if (is_incomplete_) return true;
        if (by_inode_.empty()) return false;
        if (has_inode(record)) return true;
        if (record.type != folder::entry_type::directory)
            return names_.contains({record.disk.size, record.where.name}) ||
                   mtimes_.contains({record.disk.size, record.disk.mtime_ns});
        return std::ranges::any_of(local.children(record.id),
                                   [&](entry_id child) { return may_have(local, *local.find(child)); });
    }

private:
    /// Adds the subdirectories to `pending`. Skips a directory that cannot be listed: a bare mount point often has
    /// mode 0, so that nobody can write to it.
    template <file_system FileSystem>
    void list(FileSystem& fs, typename FileSystem::directory& root, const std::string& path,
              std::vector<std::string>& pending) {
        auto opened = fs.open_directory_at(root, path);
        const auto items = opened ? fs.list(*opened) : result<std::vector<directory_item>>(opened.error());
        is_incomplete_ = items ? by_inode_.size() + items->size() > mount_point_names_max
                               : lockstep::detail::is_shortage(items.error());
        if (!items || is_incomplete_) return;
        for (const directory_item& item : *items) {
            const auto status = fs.status_at(*opened, item.name);
            if (lockstep::detail::is_shortage(status.error())) is_incomplete_ = true;
            if (!status) continue;
            by_inode_.emplace(status->inode, *status);
            if (status->type == file_type::directory) {
                pending.push_back(path + "/" + item.name);
            } else {
                names_.emplace(status->size, item.name);
                mtimes_.emplace(status->size, status->mtime_ns);
            }
        }
    }

    std::multimap<std::uint64_t, file_status> by_inode_;
    std::set<std::pair<std::uint64_t, std::string>> names_;    ///< size and name of each file
    std::set<std::pair<std::uint64_t, std::int64_t>> mtimes_;  ///< size and mtime of each file
    bool is_incomplete_ = false;
};

}  // namespace lockstep::sync
