// Fsyncs a directory, so that the names in it are durable before the journal refers to them. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <set>
#include <string>
#include <string_view>

namespace lockstep::sync {

/// A user may have just created an ancestor, and a power failure could lose it with everything below.
inline void add_ancestors(std::set<std::string>& directories) {
    // A parent sorts before its children, so the loop does not visit the paths that it inserts.
    for (std::string above : directories)
        while (!above.empty()) directories.insert(above = split_path(above).parent);
}

/// Whether a directory cannot be opened because a user has moved or removed it, or made it unreadable.
inline bool is_changed_by_user(error_code why) { return is_missing_path(why) || why == errc::permission_denied; }

/// Fsyncs the directory at `path` below `root`. Succeeds without an fsync if a user has moved or removed the directory,
/// or made it unreadable: the next scan finds that change. After an error, the names in the directory may not be
/// durable, and must not be written to the journal.
template <file_system FileSystem>
result<> sync_directory_at(FileSystem& fs, typename FileSystem::directory& root, std::string_view path) {
    auto opened = fs.open_directory_at(root, path);
    if (opened) return fs.sync_directory(*opened);
    return is_changed_by_user(opened.error()) ? result<>() : result<>(opened.error());
}

}  // namespace lockstep::sync
