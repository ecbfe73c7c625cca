// Opens one of the node's own subdirectories. With `make`, a missing one is created durably and private. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <string_view>

namespace lockstep::sync::detail {

template <file_system FileSystem>
result<typename FileSystem::directory> subdirectory(FileSystem& fs, typename FileSystem::directory& parent,
                                                    std::string_view name, bool make) {
    auto there = fs.open_directory_at(parent, name);
    if (there || !make || there.error() != errc::not_found) return there;
    if (auto made = fs.make_directory(parent, name, 0700); !made && made.error() != errc::already_exists)
        return made.error();
    LOCKSTEP_TRY(fs.sync_directory(parent));
    return fs.open_directory_at(parent, name);
}

}  // namespace lockstep::sync::detail
