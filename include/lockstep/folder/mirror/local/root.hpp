// Opens the root: the replicated directory. It may disappear at any time, so each job opens it anew, and checks that
// the file `.lockstep/marker` has this node's id. A missing or foreign root is an error, and never a reason to propose
// removals. If users remove the marker of the right directory, folder/node/state/control_keeper.hpp makes it again.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sync {

/// The directory in the root that holds the node's own files. It is never replicated.
inline constexpr std::string_view control_directory = ".lockstep";
inline constexpr std::string_view marker_name = "marker";
inline constexpr std::string_view former_markers_name = "former";  ///< earlier marker ids, one per line
inline constexpr std::string_view staging_name = "staging";
inline constexpr std::string_view contents_name = "contents";  ///< old versions of files that are stored once
inline constexpr std::string_view aside_name = "aside";        ///< where a reader keeps local versions
inline constexpr std::string_view taken_name = "taken";        ///< those from a reader's taking, which it never deletes
inline constexpr std::string_view marks_name = "marks";  ///< directory for the files that a watcher's flush() creates
inline constexpr std::string_view lock_name = "lock";    ///< locked by the node that replicates the directory
inline constexpr std::string_view git_ignore_name = ".gitignore";
/// Limit for reading a marker file, since a user may have overwritten it with anything.
inline constexpr std::size_t marker_bytes_max = 4096;
inline constexpr std::size_t marker_text_bytes_max = 64;  ///< longest marker that a node writes

/// The path of the root, and the expected text of its marker.
struct root_location {
    std::string native_path;
    std::string marker;
    std::uint64_t thin_bytes_min = ~std::uint64_t{0};  ///< from this size on, a file in it may be stored once
};

inline std::string marker_text(disk_id disk) { return "lockstep root 1\n" + disk.to_string() + "\n"; }

template <file_system FileSystem>
struct open_root_result {
    typename FileSystem::directory root;
    typename FileSystem::directory control;
};

/// Reads a whole small file. Returns too_large if it has more than `bytes_max` bytes.
template <file_system FileSystem>
result<byte_buffer> read_small_file(FileSystem& fs, typename FileSystem::directory& directory, std::string_view name,
                                    std::size_t bytes_max) {
    auto file = fs.open_file(directory, name, open_mode::read, 0);
    if (!file) return file.error();
    byte_buffer bytes(bytes_max + 1);
    auto got = fs.read_at(*file, 0, std::span<std::byte>(bytes));
    if (!got) return got.error();
    if (*got > bytes_max) return make_error_code(errc::too_large);
    bytes.resize(*got);
    return bytes;
}

/// Replaces a small file atomically: after a crash, it has either the old or the new text. Blocking.
template <file_system FileSystem>
result<> write_small_file(FileSystem& fs, typename FileSystem::directory& directory, std::string_view name,
                          std::string_view text) {
    const std::string building = std::string(name) + ".new";
    if (auto removed = fs.remove_file(directory, building); !removed && removed.error() != errc::not_found)
        return removed;
    {
        auto file = fs.open_file(directory, building, open_mode::create_new, 0600);
        if (!file) return file.error();
        LOCKSTEP_TRY(fs.write_at(*file, 0, as_bytes(text)));
        LOCKSTEP_TRY(fs.sync_file(*file));
    }
    LOCKSTEP_TRY(fs.rename(directory, building, directory, name, rename_mode::replace));
    return fs.sync_directory(directory);
}

/// Keeps `git add -A` and `git clean -fd` away from a `.lockstep` directory. Errors are ignored, since the node works
/// without this. Blocking.
template <file_system FileSystem>
void hide_from_git(FileSystem& fs, typename FileSystem::directory& control) {
    if (!fs.status_at(control, git_ignore_name)) (void)write_small_file(fs, control, git_ignore_name, "*\n");
}

/// Whether the marker has the expected text. Called for each job, so it allocates no memory.
template <file_system FileSystem>
result<bool> has_marker(FileSystem& fs, typename FileSystem::directory& control, std::string_view text) {
    auto file = fs.open_file(control, marker_name, open_mode::read, 0);
    if (!file) return {boost::system::in_place_error, file.error()};
    std::array<std::byte, marker_text_bytes_max + 1> bytes;  // one more byte, to notice a longer file
    const auto got = fs.read_at(*file, 0, bytes);
    if (!got) return {boost::system::in_place_error, got.error()};
    return as_text(byte_view(bytes).first(*got)) == text;
}

/// Opens the root and its control directory. Returns not_found if the root is missing or has another marker, and
/// foreign_owner if `.lockstep` is another user's.
template <file_system FileSystem>
result<open_root_result<FileSystem>> open_root(FileSystem& fs, const root_location& where) {
    auto root = fs.open_directory(where.native_path);
    if (!root) return root.error();
    auto control = own_directory(fs, fs.open_directory_at(*root, control_directory));
    if (!control) return control.error();
    const auto ours = has_marker(fs, *control, where.marker);
    if (!ours) return ours.error();
    if (!*ours) return make_error_code(errc::not_found);
    return open_root_result<FileSystem>{std::move(*root), std::move(*control)};
}

}  // namespace lockstep::sync
