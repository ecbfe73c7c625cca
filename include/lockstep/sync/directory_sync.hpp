// Makes the names in a replicated directory durable, before a record in the journal describes them. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <string_view>

namespace lockstep::sync {

/// Syncs the directory at `path` below `root`. Succeeds without a sync if a user has moved, removed or locked the
/// directory, since the next scan finds that. After an error, the names may not be durable and must not be recorded.
template <file_system FileSystem>
result<> sync_directory_at(FileSystem& fs, typename FileSystem::directory& root, std::string_view path) {
    auto opened = fs.open_directory_at(root, path);
    if (opened) return fs.sync_directory(*opened);
    const error_code why = opened.error();
    const bool changed_by_user = why == errc::not_found || why == errc::not_a_directory ||
                                 why == errc::symlink_in_path || why == errc::permission_denied;
    return changed_by_user ? result<>() : result<>(why);
}

}  // namespace lockstep::sync
