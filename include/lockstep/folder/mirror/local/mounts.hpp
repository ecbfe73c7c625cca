// Checks whether the volumes (file systems below the root) in the local tree are still mounted. The files of an
// unmounted volume are missing, but must not count as removed. Also finds the mount points in old journals.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volume_identity.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sync {

/// Whether a user deleted the Btrfs subvolume `known` and created something else in its place. `now` is the stat result
/// of `name` in `parent`.
template <file_system FileSystem>
bool is_subvolume_replaced(FileSystem& fs, typename FileSystem::directory& parent, const std::string& name,
                           const local_record& known, const file_status& now) {
    // A Btrfs snapshot omits nested subvolumes, and shows each as an empty directory with this inode number. Finding
    // such a directory does not mean that a user deleted the subvolume.
    constexpr std::uint64_t placeholder_inode = 2;
    if (!is_subvolume(known) || same_inode(known.disk, now) || now.inode == placeholder_inode) return false;
    if (now.mount != mount_point::yes) return true;
    const auto top = fs.open_directory_at(parent, name);
    return top && with_defaults(fs).is_subvolume(*top);
}

/// Checks whether the volume of the local record `mount` is still mounted at `path`. If not, returns the reason.
/// Returns hold::none if it is mounted, or if the check fails, for example because a parent directory denies access.
template <file_system FileSystem>
hold mount_away(FileSystem& fs, typename FileSystem::directory& root, const std::string& path,
                const local_record& mount) {
    const split_path at(path);
    const auto missing = [&](error_code why) {
        return is_missing_path(why) && !is_subvolume(mount) ? hold::disk_absent : hold::none;
    };
    auto parent = fs.open_directory_at(root, at.parent);
    if (!parent) return missing(parent.error());
    const auto now = fs.status_at(*parent, at.name);
    if (!now) return missing(now.error());
    if (is_subvolume_replaced(fs, *parent, at.name, mount, *now)) return hold::none;
    if (now->mount == mount_point::no) return hold::disk_absent;
    // For a bind-mounted file, accept any inode: a container may get a new file at each start.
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

/// The stat result of the directory at `path`. Nothing if there is no directory, or if it is a mount point.
template <file_system FileSystem>
std::optional<file_status> bare_directory(FileSystem& fs, typename FileSystem::directory& root,
                                          const std::string& path) {
    const split_path at(path);
    auto parent = fs.open_directory_at(root, at.parent);
    const auto now = parent ? fs.status_at(*parent, at.name) : result<file_status>(parent.error());
    if (!now || now->type != file_type::directory || now->mount != mount_point::no) return {};
    return *now;
}

/// Whether the unknown directory at `path` is the new mount point of an unmounted volume that another node has renamed.
/// Only an empty directory counts: files in it must be replicated before a mount hides them.
template <file_system FileSystem>
bool is_new_mount_point(FileSystem& fs, typename FileSystem::directory& root, const local_tree& local,
                        const folder::tree& committed, const std::string& path) {
    const auto id = local.has_mount_or_held() ? committed.resolve(path) : std::nullopt;
    const known_record known = id ? local.find(*id) : std::nullopt;
    if (!known || known->type != folder::entry_type::directory || known->disk.mount != mount_point::yes) return false;
    const auto old_path = local.path_of(*id);
    if (!old_path || mount_away(fs, root, *old_path, *known) != hold::disk_absent) return false;
    if (!bare_directory(fs, root, path)) return false;
    auto opened = fs.open_directory_at(root, path);
    if (!opened) return false;
    const auto items = fs.list(*opened);
    return items && items->empty();
}

/// Sets `disk.mount` in local records from the first journal format, which did not store it. A directory counts as a
/// mount point if its stored device number differs from its parent's. Current device numbers are of no use, since they
/// change at a reboot. For the same reason, two records from different boots may differ without a mount. So a directory
/// is left out if `is_plain_now(record)` says that it is on the disk and is no mount point.
template <class F>
void mark_mounts(local_tree& tree, F is_plain_now) {
    const auto is_candidate = [](const local_record& record) {
        return record.type == folder::entry_type::directory && record.disk.mount == mount_point::unknown &&
               !record.parked;
    };
    // The root's device number was not stored, so its children vote on it. Files, and directories known not to be mount
    // points, almost prove the number, and so outweigh the other directories.
    constexpr std::uint64_t top_inode_max = 2;  // inodes 1 and 2 are top directories of file systems: no vote
    constexpr std::size_t weight_of_proof = 1000;
    std::map<std::uint64_t, std::size_t> weights{{0, 0}};
    for (const entry_id id : tree.children(root_entry)) {
        const local_record record = *tree.find(id);
        if (record.disk.mount == mount_point::yes) continue;
        if (!is_candidate(record) || is_plain_now(record)) weights[record.disk.device] += weight_of_proof;
        else if (record.disk.inode > top_inode_max) ++weights[record.disk.device];
    }
    const std::uint64_t top =
        std::ranges::max_element(weights, {}, [](const auto& each) { return each.second; })->first;
    std::vector<local_record> mounts;
    tree.for_each([&](const local_record& record) {
        if (!is_candidate(record) || record.disk.inode == 0) return;
        const known_record above = tree.find(record.where.parent);
        if (record.where.parent != root_entry && !above) return;
        if (record.disk.device != (above ? above->disk.device : top) && !is_plain_now(record)) mounts.push_back(record);
    });
    for (local_record& record : mounts) {
        record.disk.mount = mount_point::yes;
        tree.put(record);
    }
}

/// Finds unmounted bind mounts in local records from the first journal format. mark_mounts() misses a bind mount that
/// has its parent's device number. The sign is a directory with known children whose path now holds a different, empty
/// directory. If that directory is older than the journal (`recorded_ns`), it was hidden under a mount.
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
