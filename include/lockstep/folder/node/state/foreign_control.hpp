// Frees the name `.lockstep` from an entry that the node must not use: a file, a link, or another user's directory, as
// after `chown -R`. Blocking.
#pragma once

#include <lockstep/concepts/subdirectory.hpp>
#include <lockstep/folder/mirror/local/root.hpp>

#include <string>

namespace lockstep {

/// Whether this error of opening `.lockstep` means such an entry.
inline bool is_foreign_control(const error_code& why) {
    return why == errc::foreign_owner || why == errc::not_a_directory || why == errc::symlink_in_path;
}

namespace detail {

/// Removes only files that a node makes again, and empty directories.
template <file_system FileSystem>
void clear_control(FileSystem& fs, typename FileSystem::directory& control) {
    if (auto marks = fs.open_directory_at(control, sync::marks_name)) (void)fs.remove_file(*marks, ".keep");
    for (const char* name : {"marks", "staging", "carried"}) (void)fs.remove_directory(control, name);
    for (const char* name : {"marker", "unmarked", "place", "state-path", "stopped", "lock", ".gitignore"})
        (void)fs.remove_file(control, name);
}

}  // namespace detail

/// Anything that may be of value moves into a new `.lockstep`, or else stays beside it under another name. Fails with
/// busy if a node runs there.
template <file_system FileSystem>
result<> displace_control(FileSystem& fs, typename FileSystem::directory& root) {
    if (auto foreign = fs.open_directory_at(root, sync::control_directory)) {
        if constexpr (tells_locks<FileSystem>)
            if (fs.is_locked(*foreign, sync::lock_name)) return make_error_code(errc::busy);
        if (fs.status_at(*foreign, sync::marker_name) && !fs.status_at(*foreign, "identity"))
            detail::clear_control(fs, *foreign);
        if (fs.remove_directory(root, sync::control_directory)) return {};
    }
    const std::string name = "foreign-" + std::to_string(fs.clock_ns());
    const std::string beside = std::string(sync::control_directory) + "." + name;
    LOCKSTEP_TRY(fs.rename(root, sync::control_directory, root, beside, rename_mode::no_replace));
    auto control = sync::detail::subdirectory(fs, root, sync::control_directory, /*make=*/true);
    if (!control) return control.error();
    (void)fs.rename(root, beside, *control, name, rename_mode::no_replace);
    return fs.sync_directory(root);
}

}  // namespace lockstep
