// Staging directories of volumes: the root's file system, and those mounted below the root. A rename cannot leave its
// file system, so each volume has its own `.lockstep/staging`. A volume is named by the path of its mount point, and
// the root's volume by "". Blocking.
#pragma once

#include <lockstep/concepts/subdirectory.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/volume_identity.hpp>

#include <string>
#include <string_view>

namespace lockstep::sync {

/// The volume that contains `path`: the innermost mount above it.
inline std::string volume_of(const local_tree& tree, std::string_view path) {
    std::string volume;
    tree.for_each_mount_or_held([&](const local_record& record, const std::string& top) {
        const bool is_mount = record.disk.mount == mount_point::yes && record.type == folder::entry_type::directory;
        if (is_mount && top.size() > volume.size() && lies_in(path, top)) volume = top;
    });
    return volume;
}

/// The warning about a volume that is older than its records. `top` is its top directory.
inline std::string older_volume_text(const local_tree& tree, entry_id top) {
    const std::string path = tree.path_of(top).value_or("");
    return (path.empty() ? "the directory" : "the disk at " + path) +
           " is an older copy: files that differ from the cluster's go aside, into " +
           folder::join(path, ".lockstep/aside");
}

/// The current path of the volume with this `number`. It differs from the earlier path, `volume`, if an ancestor of the
/// mount point was renamed.
inline std::string present_volume(const local_tree& tree, const std::string& volume, std::uint64_t number) {
    if (number == 0) return volume;
    std::string found;
    tree.for_each_mount_or_held([&](const local_record& record, const std::string& top) {
        if (record.volume == number && (found.empty() || top == volume)) found = top;
    });
    return found.empty() ? volume : found;
}

/// The top directory of a volume below the root. Returns not_found if the volume is not mounted.
template <file_system FileSystem>
result<typename FileSystem::directory> open_top_of_volume(FileSystem& fs, open_root_result<FileSystem>& root,
                                                          const std::string& volume) {
    auto top = fs.open_directory_at(root.root, volume);
    if (!top) return top.error();
    const auto now = fs.status(*top), above = fs.status(root.root);
    if (!now || !above) return now ? above.error() : now.error();
    const bool is_mounted =
        now->mount == mount_point::yes || (now->mount == mount_point::unknown && now->device != above->device);
    if (!is_mounted) return make_error_code(errc::not_found);
    return top;
}

/// The `.lockstep` of a mounted volume. With `make`, it is created if missing, but never in a bare mount point.
template <file_system FileSystem>
result<typename FileSystem::directory> open_control_of_volume(FileSystem& fs, open_root_result<FileSystem>& root,
                                                              const std::string& volume, bool make) {
    auto top = open_top_of_volume(fs, root, volume);
    if (!top) return top.error();
    return detail::subdirectory(fs, *top, control_directory, make);
}

/// The same for the staging directory of any volume. The root's is always created again, since users may tidy away
/// empty directories.
template <file_system FileSystem>
result<typename FileSystem::directory> open_staging(FileSystem& fs, open_root_result<FileSystem>& root,
                                                    const std::string& volume, bool make = false) {
    if (volume.empty()) return detail::subdirectory(fs, root.control, staging_name, /*make=*/true);
    auto control = open_control_of_volume(fs, root, volume, make);
    if (!control) return control.error();
    return detail::subdirectory(fs, *control, staging_name, make);
}

/// Removes `.lockstep` from an otherwise empty volume, so that the directory `top` can be removed. Returns busy if
/// staging still holds files, such as old versions that may be open, if files are aside, or if the history keeps some.
/// Returns not_empty if `top` has other files.
template <file_system FileSystem>
result<> clear_volume(FileSystem& fs, typename FileSystem::directory& top) {
    const auto items = fs.list(top);
    if (!items) return items.error();
    if (items->size() != 1 || items->front().name != control_directory) return make_error_code(errc::not_empty);
    auto control = fs.open_directory_at(top, control_directory);
    if (!control) return control.error();
    if (fs.status_at(*control, aside_name) || fs.status_at(*control, taken_name)) return make_error_code(errc::busy);
    const auto cleared = fs.remove_directory(*control, staging_name);
    if (!cleared && cleared.error() == errc::not_empty) return make_error_code(errc::busy);
    if (!cleared && cleared.error() != errc::not_found) return cleared;
    const auto removed = fs.remove_file(*control, volume_identity_name);
    if (!removed && removed.error() != errc::not_found) return removed;
    const auto gone = fs.remove_directory(top, control_directory);
    if (gone || gone.error() != errc::not_empty) return gone;
    const auto emptied = fs.remove_directory(*control, contents_name);
    if (emptied.error() == errc::not_empty) return make_error_code(errc::busy);
    (void)fs.remove_file(*control, git_ignore_name);
    return fs.remove_directory(top, control_directory);
}

}  // namespace lockstep::sync
