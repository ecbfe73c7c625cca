// File systems that are mounted below the replicated directory: which entries are the tops of mounts, and whether a
// recorded mount is in place. If a disk is not mounted, its files are missing but nobody removed them.
#pragma once

#include <lockstep/sync/local_tree.hpp>
#include <lockstep/sync/staging.hpp>
#include <lockstep/sync/volume_identity.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sync {

/// Whether the user deleted a recorded Btrfs subvolume and created something else in its place. `now` is the status of
/// `name` in `parent`.
template <file_system FileSystem>
bool is_subvolume_replaced(FileSystem& fs, typename FileSystem::directory& parent, const std::string& name,
                           const local_record& known, const file_status& now) {
    // A snapshot of the directory around a subvolume has an empty directory with this inode number in its place.
    constexpr std::uint64_t placeholder_inode = 2;
    if (!is_subvolume(known) || same_inode(known.disk, now) || now.inode == placeholder_inode) return false;
    if (now.mount != mount_point::yes) return true;
    if constexpr (tells_subvolumes<FileSystem>) {
        const auto top = fs.open_directory_at(parent, name);
        return top && fs.is_subvolume(*top);
    }
    return false;
}

/// Why the mount recorded at `path` is not there. Returns hold::none if it is there, or if that cannot be determined,
/// for example because a directory on the way denies access for a while.
template <file_system FileSystem>
hold mount_away(FileSystem& fs, typename FileSystem::directory& root, const std::string& path,
                const local_record& mount) {
    const split_path at(path);
    const auto missing = [&](error_code why) {
        if (is_subvolume(mount)) return hold::none;
        const bool is_missing = why == errc::not_found || why == errc::not_a_directory || why == errc::symlink_in_path;
        return is_missing ? hold::disk_absent : hold::none;
    };
    auto parent = fs.open_directory_at(root, at.parent);
    if (!parent) return missing(parent.error());
    const auto now = fs.status_at(*parent, at.name);
    if (!now) return missing(now.error());
    if (is_subvolume_replaced(fs, *parent, at.name, mount, *now)) return hold::none;
    if (now->mount == mount_point::no) return hold::disk_absent;
    // A file that is bind-mounted over another may be a new file after each start of its container.
    if (mount.type != folder::entry_type::directory) return hold::none;
    const hold other = now->mount == mount_point::yes ? hold::covered : hold::disk_absent;
    if (!same_inode(*now, mount.disk)) return other;
    if (mount.volume == 0) return hold::none;
    auto top = fs.open_directory_at(*parent, at.name);
    if (!top) return missing(top.error());
    const auto number = volume_identity(fs, *top);
    if (number) return *number == mount.volume ? hold::none : other;
    return number.error() == errc::not_found || number.error() == errc::corrupt ? other : hold::none;
}

/// The status of the directory at `path`. Nothing if there is none, or if something is mounted over it.
template <file_system FileSystem>
std::optional<file_status> bare_directory(FileSystem& fs, typename FileSystem::directory& root,
                                          const std::string& path) {
    const split_path at(path);
    auto parent = fs.open_directory_at(root, at.parent);
    const auto now = parent ? fs.status_at(*parent, at.name) : result<file_status>(parent.error());
    if (!now || now->type != file_type::directory || now->mount != mount_point::no) return {};
    return *now;
}

/// Finds the mounts in records of the first journal format, which does not mark them. A directory counts as a mount if
/// its device differs from that of the directory above. Device numbers change at a reboot, so only recorded ones are
/// compared. Records may be of different boots, so a directory for which `is_plain_now(record)` holds never counts.
template <class F>
void mark_mounts(local_tree& tree, F is_plain_now) {
    const auto is_candidate = [](const local_record& record) {
        return record.type == folder::entry_type::directory && record.disk.mount == mount_point::unknown &&
               !record.parked;
    };
    // The device of the root is not recorded. Most entries at the top level are on it, and files are rarely mounts.
    constexpr std::uint64_t top_inode_max = 2;  // only the top of a file system has such a number
    constexpr std::size_t weight_of_proof = 1000;
    std::map<std::uint64_t, std::size_t> weights{{0, 0}};
    for (const entry_id id : tree.children(root_entry)) {
        const local_record& record = *tree.find(id);
        if (record.disk.mount == mount_point::yes) continue;
        if (!is_candidate(record) || is_plain_now(record)) weights[record.disk.device] += weight_of_proof;
        else if (record.disk.inode > top_inode_max) ++weights[record.disk.device];
    }
    const std::uint64_t top =
        std::ranges::max_element(weights, {}, [](const auto& each) { return each.second; })->first;
    std::vector<local_record> mounts;
    tree.for_each([&](const local_record& record) {
        if (!is_candidate(record) || record.disk.inode == 0) return;
        const local_record* const above = tree.find(record.where.parent);
        if (record.where.parent != root_entry && !above) return;
        if (record.disk.device != (above ? above->disk.device : top) && !is_plain_now(record)) mounts.push_back(record);
    });
    for (local_record& record : mounts) {
        record.disk.mount = mount_point::yes;
        tree.put(record);
    }
}

/// Finds absent bind mounts in records of the first journal format, which have the device of the directory above. In
/// their place is another, empty directory that has not changed since the records were written, at `recorded_ns`.
template <file_system FileSystem>
void mark_absent_bind_mounts(FileSystem& fs, typename FileSystem::directory& root, local_tree& tree,
                             std::int64_t recorded_ns) {
    const local_tree before = tree;
    before.for_each([&](local_record record) {
        const auto path = before.has_children(record.id) ? before.path_of(record.id) : std::nullopt;
        const auto now = path ? bare_directory(fs, root, *path) : std::nullopt;
        if (!now || same_inode(*now, record.disk) || now->ctime_ns >= recorded_ns) return;
        auto opened = fs.open_directory_at(root, *path);
        if (!opened) return;
        if (const auto items = fs.list(*opened); !items || !items->empty()) return;
        record.disk.mount = mount_point::yes;
        tree.put(record);
    });
}

}  // namespace lockstep::sync
