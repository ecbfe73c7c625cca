// The files in `.lockstep` that are there for other programs: git, find, and commands that look for the node's state.
// The node works without them, so errors are ignored. Blocking.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/root.hpp>

#include <string>
#include <string_view>

namespace lockstep {

inline constexpr std::string_view keep_file_name = ".keep";
inline constexpr std::string_view state_path_file_name = "state-path";

/// Keeps `find -empty -delete` away from the file `name` and its directory, which the node holds open. Writes in place,
/// because the file may be locked.
template <file_system FileSystem>
void protect_from_tidying(FileSystem& fs, typename FileSystem::directory& place, std::string_view name) {
    if (const auto there = fs.status_at(place, name); there && there->size != 0) return;
    auto file = fs.open_file(place, name, open_mode::create_or_open, 0600);
    if (!file || !fs.write_at(*file, 0, as_bytes(std::string_view("in use by lockstep\n")))) return;
    if (fs.sync_file(*file)) (void)fs.sync_directory(place);
}

/// The content of `.lockstep/state-path` for a separate state directory at `path`. Empty if `path` is.
template <file_system FileSystem>
std::string state_path_text(FileSystem& fs, const std::string& path) {
    if (path.empty()) return {};
    if (const auto absolute = with_defaults(fs).absolute_path(path)) return *absolute + "\n";
    return path + "\n";
}

/// Whether the file `name` has exactly this text. A file that cannot be read counts as empty.
template <file_system FileSystem>
bool file_has_text(FileSystem& fs, typename FileSystem::directory& place, std::string_view name,
                   std::string_view text) {
    const auto there = sync::read_small_file(fs, place, name, sync::marker_bytes_max);
    return there ? as_text(byte_view(*there)) == text : text.empty();
}

/// Whether `.lockstep` has these files.
template <file_system FileSystem>
bool has_control_files(FileSystem& fs, typename FileSystem::directory& control, std::string_view state_path) {
    auto marks = fs.open_directory_at(control, sync::marks_name);
    return marks && fs.status_at(*marks, keep_file_name) && fs.status_at(control, sync::git_ignore_name) &&
           file_has_text(fs, control, state_path_file_name, state_path);
}

/// `state_path` is the result of state_path_text().
template <file_system FileSystem>
void write_control_files(FileSystem& fs, typename FileSystem::directory& control, std::string_view state_path) {
    sync::hide_from_git(fs, control);
    if (file_has_text(fs, control, state_path_file_name, state_path)) return;
    if (state_path.empty()) (void)fs.remove_file(control, state_path_file_name);
    else (void)sync::write_small_file(fs, control, state_path_file_name, state_path);
}

}  // namespace lockstep
