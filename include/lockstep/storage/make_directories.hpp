// Creates a directory and its missing parents, so that they survive a power failure. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <cstdint>
#include <string>

namespace lockstep::storage {

/// Opens the directory. `mode` is for the directory itself, if it is new.
template <file_system FileSystem>
result<typename FileSystem::directory> make_directories(FileSystem& fs, std::string path, std::uint32_t mode = 0700) {
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    auto opened = fs.open_directory(path);
    if (opened.error() != errc::not_found || path == ".") return opened;
    const auto slash = path.rfind('/');
    auto parent = make_directories(fs, slash == std::string::npos ? "." : path.substr(0, slash + 1), 0755);
    if (!parent) return parent;
    const std::string name = path.substr(slash + 1);
    if (name != "." && name != "..") {
        const auto made = fs.make_directory(*parent, name, mode);
        if (!made && made.error() != errc::already_exists) return made.error();
        LOCKSTEP_TRY(fs.sync_directory(*parent));
    }
    return fs.open_directory(path);
}

}  // namespace lockstep::storage
