// Creates a directory and its missing parents, so that they survive a power failure. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <cstdint>
#include <string>

namespace lockstep::storage {

namespace detail {

/// An empty directory may be from a process that ended before it had synced the name. A refusal does not count: the
/// parent of a mount point may be closed or read-only.
template <file_system FileSystem>
result<> sync_name_if_empty(FileSystem& fs, typename FileSystem::directory& found, const std::string& parent_path) {
    if (const auto items = fs.list(found); items && !items->empty()) return {};
    auto parent = fs.open_directory(parent_path);
    const error_code error = parent ? fs.sync_directory(*parent).error() : parent.error();
    return lockstep::detail::is_transient(error) ? result<>(error) : result<>();
}

}  // namespace detail

/// Opens the directory. `mode` is for the directory itself, if it is new.
template <file_system FileSystem>
result<typename FileSystem::directory> make_directories(FileSystem& fs, std::string path, std::uint32_t mode = 0700) {
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    const auto slash = path.rfind('/');
    const std::string parent_path = slash == std::string::npos ? "." : path.substr(0, slash + 1);
    auto opened = fs.open_directory(path);
    if (opened) LOCKSTEP_TRY(detail::sync_name_if_empty(fs, *opened, parent_path));
    if (opened.error() != errc::not_found || path == ".") return opened;
    auto parent = make_directories(fs, parent_path, 0755);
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
