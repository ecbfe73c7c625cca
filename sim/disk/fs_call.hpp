// The calls of a simulated file system, as faults and users see them.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/errc.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string_view>

namespace lockstep::sim {

enum class fs_call : std::uint8_t {
    open_directory,
    open_directory_at,
    list,
    status,
    make_directory,
    remove_directory,
    remove_file,
    make_symlink,
    read_symlink,
    rename,
    sync_directory,
    set_attributes,
    lock_file,
    open_file,
    read,
    write,
    resize,
    sync_file,
    sync_volume,
    check_untouched,
};

inline bool is_any(fs_call) noexcept { return true; }
inline bool is_write(fs_call c) noexcept { return c == fs_call::write; }
inline bool is_sync(fs_call c) noexcept {
    return c == fs_call::sync_directory || c == fs_call::sync_file || c == fs_call::sync_volume;
}
inline bool changes(fs_call c) noexcept {
    switch (c) {
        case fs_call::open_directory:
        case fs_call::open_directory_at:
        case fs_call::list:
        case fs_call::status:
        case fs_call::read_symlink:
        case fs_call::check_untouched:
        case fs_call::read: return false;
        default: return true;
    }
}

inline std::string_view to_string(fs_call c) noexcept {
    constexpr std::string_view names[] = {
        "open_directory", "open_directory_at", "list",         "status", "make_directory", "remove_directory",
        "remove_file",    "make_symlink",      "read_symlink", "rename", "sync_directory", "set_attributes",
        "lock_file",      "open_file",         "read",         "write",  "resize",         "sync_file",
        "sync_volume",    "check_untouched"};
    return names[static_cast<std::size_t>(c)];
}

/// A call that is about to be made. The views are valid until it returns.
struct pending_call {
    fs_call kind{};
    std::uint64_t fd = 0;      ///< 0 if `name` is an absolute path
    std::string_view name{};   ///< in the directory `fd`; for a rename, the new name
    bool may_create = false;   ///< of an open
    std::uint64_t offset = 0;  ///< of a write
    byte_view bytes{};
};

inline error_code no_memory() noexcept { return make_error_code(boost::system::errc::not_enough_memory); }

/// Whether `text` names an error that faults give to single calls. A full disk is counted apart.
inline bool names_call_error(std::string_view text) {
    const std::initializer_list<error_code> errors{errc::io_error, errc::too_many_open_files, no_memory()};
    return std::ranges::any_of(errors, [&](const error_code& e) { return text.contains(e.message()); });
}

}  // namespace lockstep::sim
