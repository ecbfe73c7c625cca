// Makes a mode, owner, ACL or attribute durable before it is proposed. A power failure could otherwise bring back rights
// that no scan has seen. After any later change of the inode, recovery could not tell those from a new edit.
#pragma once

#include <lockstep/concepts/metadata.hpp>
#include <lockstep/mirror/local/scan_types.hpp>
#include <lockstep/mirror/local/staging.hpp>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync::detail {

using inodes_by_path = std::map<std::string, file_status>;

/// Whether the inode of a proposed finding needs the fsync. `known` is the former record of its entry.
/// No call syncs a link. The fsync of a new file above `piece_bytes` would hold up all other proposals for too long.
inline bool needs_rights_sync(const finding& found, const known_record& known, std::uint64_t piece_bytes) {
    const folder::shared_metadata& seen = found.metadata.seen;
    if (found.disk.type == file_type::symlink) return false;
    if (known && same_inode(known->disk, found.disk))
        return known->disk.mode != found.disk.mode || known->seen->differences(*seen) != 0;
    return seen->owner && (found.disk.type == file_type::directory || found.disk.size <= piece_bytes);
}

/// Syncs each device on which one call is quicker than an fsync of each inode. Returns those devices. Blocking.
template <file_system FileSystem>
std::set<std::uint64_t> sync_busy_devices([[maybe_unused]] FileSystem& fs,
                                          [[maybe_unused]] typename FileSystem::directory& root,
                                          [[maybe_unused]] const inodes_by_path& inodes) {
    std::set<std::uint64_t> synced;
    if constexpr (syncs_volumes<FileSystem>) {
        std::map<std::uint64_t, std::vector<const std::string*>> paths_by_device;
        for (const auto& [path, disk] : inodes) paths_by_device[disk.device].push_back(&path);
        for (const auto& [device, paths] : paths_by_device) {
            auto parent = fs.open_directory_at(root, split_path(*paths.back()).parent);
            if (!parent || !fs.prefers_volume_sync(*parent, paths.size())) continue;
            const auto now = fs.status(*parent);
            // An error may be that of another program's file, so the fsyncs decide.
            if (now && now->device == device && fs.sync_volume(*parent)) synced.insert(device);
        }
    }
    return synced;
}

/// For an inode in `parent` that the node may not open, as after `chmod 0`. Syncs its whole device, unless that is among
/// the `tried` ones. An error may be that of another program's file, so it does not stop the node. Blocking.
template <file_system FileSystem>
void sync_closed_inode([[maybe_unused]] FileSystem& fs, [[maybe_unused]] typename FileSystem::directory& parent,
                       [[maybe_unused]] const file_status& disk, [[maybe_unused]] std::set<std::uint64_t>& tried) {
    if constexpr (syncs_volumes<FileSystem>) {
        const auto now = fs.status(parent);
        if (!now || now->device != disk.device || tried.contains(disk.device)) return;
        tried.insert(disk.device);
        (void)fs.sync_volume(parent);
    }
}

/// Succeeds without an fsync if the inode cannot be opened at `path`, unless a shortage is the cause. Blocking.
template <file_system FileSystem>
result<> sync_inode_at([[maybe_unused]] FileSystem& fs, [[maybe_unused]] typename FileSystem::directory& root,
                       [[maybe_unused]] const std::string& path, [[maybe_unused]] const file_status& disk,
                       [[maybe_unused]] std::set<std::uint64_t>& tried_devices) {
    if constexpr (stores_metadata<FileSystem>) {
        const split_path at(path);
        auto parent = fs.open_directory_at(root, at.parent);
        auto file = parent ? fs.open_entry(*parent, at.name) : parent.error();
        const auto now = file ? fs.status(*file) : file.error();
        if (lockstep::detail::is_shortage(now.error())) return now.error();
        if (parent && file.error() == errc::permission_denied) sync_closed_inode(fs, *parent, disk, tried_devices);
        if (!now || !same_inode(*now, disk)) return {};
        const result<> synced = fs.sync_file(*file);
        // A failed fsync must not be repeated, whatever its cause.
        return lockstep::detail::is_shortage(synced.error()) ? make_error_code(errc::io_error) : synced;
    }
    return {};
}

/// Fails if an fsync has failed, or with a shortage, after which the caller retries. Blocking.
template <file_system FileSystem>
result<> sync_rights(FileSystem& fs, const root_location& where, const inodes_by_path& inodes) {
    if (inodes.empty()) return {};
    auto root = open_root(fs, where);
    if (!root) return lockstep::detail::is_shortage(root.error()) ? result<>(root.error()) : result<>();
    const std::set<std::uint64_t> synced = sync_busy_devices(fs, root->root, inodes);
    std::set<std::uint64_t> tried_devices;
    for (const auto& [path, disk] : inodes)
        if (!synced.contains(disk.device)) LOCKSTEP_TRY(sync_inode_at(fs, root->root, path, disk, tried_devices));
    return {};
}

}  // namespace lockstep::sync::detail
