// Opens one of the node's own subdirectories, and keeps it private. With `make`, a missing one is created durably.
// Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <string_view>

namespace lockstep::sync::detail {

template <file_system FileSystem>
result<typename FileSystem::directory> subdirectory(FileSystem& fs, typename FileSystem::directory& parent,
                                                    std::string_view name, bool make) {
    auto there = own_directory(fs, fs.open_directory_at(parent, name), others_access);
    if (there || !make || there.error() != errc::not_found) return there;
    if (auto made = fs.make_directory(parent, name, 0700); !made && made.error() != errc::already_exists)
        return made.error();
    if (auto synced = fs.sync_directory(parent); !synced) {
        (void)fs.remove_directory(parent, name);  // the next call would take its name for durable
        return synced.error();
    }
    return own_directory(fs, fs.open_directory_at(parent, name), others_access);
}

}  // namespace lockstep::sync::detail
