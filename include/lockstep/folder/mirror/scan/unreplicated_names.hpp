// Files and directories that the scanner reports, but that are not replicated because they belong to a file system or
// to a node.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <string>

namespace lockstep::sync {

/// Whether `path` is the root of another running node. It must be skipped, or each of the two nodes would replicate the
/// other's files as new ones, without end.
template <file_system FileSystem>
bool is_used_by_node(FileSystem& fs, typename FileSystem::directory& root, const std::string& path) {
    if constexpr (tells_locks<FileSystem>) {
        const auto control = fs.open_directory_at(root, path + "/" + std::string(control_directory));
        return control && fs.is_locked(*control, lock_name);
    } else {
        return false;
    }
}

/// Whether `path` is a nested `.lockstep` directory, as when a user copies a replicated directory into the root.
/// Returns false if the committed tree already has the path, which is then replicated like any other.
inline bool is_state_of_node(const folder::tree& committed, const std::string& path, const std::string& name,
                             file_type type) {
    return name == control_directory && type == file_type::directory && !committed.resolve(path);
}

/// Whether `name` is this node's `.lockstep`, which a user has renamed. Its files are private.
template <file_system FileSystem>
bool is_renamed_control(FileSystem& fs, typename FileSystem::directory& parent, const std::string& name,
                        const file_status& status, const root_location& where) {
    constexpr std::uint32_t others_read = 0044;
    if (!knows_users<FileSystem> || status.type != file_type::directory || (status.mode & others_read) != 0)
        return false;
    auto opened = fs.open_directory_at(parent, name);
    if (!opened) return false;
    const auto marked = has_marker(fs, *opened, where.marker);
    return marked && *marked;
}

/// Whether the file system reserves this name, such as `lost+found`. Returns false if the committed tree already has
/// the path, which is then replicated like any other.
template <file_system FileSystem>
bool belongs_to_file_system(FileSystem& fs, const folder::tree& committed, typename FileSystem::directory& parent,
                            const std::string& path, const std::string& name) {
    return with_defaults(fs).is_own_name(parent, name) && !committed.resolve(path);
}

}  // namespace lockstep::sync
