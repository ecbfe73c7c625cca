// The node's own files in a state directory or a `.lockstep`: checks their owner, and narrows their permissions.
// Does nothing on a file system that knows no users. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep {

/// A state directory may also hold files of its user. Those that make it a node's come first, and the marker last.
inline constexpr std::string_view node_file_names[] = {
    "rescued",   "identity",  "key",     "members",  "synced",   "proposed",   "snapshot",       "boot",
    "ignore",    "root",      "wal",     "chunks",   "reserve",  "admin.sock", "directory",      "staging",
    "carried",   "marks",     "place",   "former",   "unmarked", "token",      "history",        "contents",
    "committed", "checked",   "damaged", "diverged", "applied",  "moved",      "peer-addresses", "state-path",
    "stopped",   "user.sock", "top",     "taking",   "marker"};

struct privacy_finding {
    privacy worst = privacy::kept;
    std::string foreign{};  ///< the relative path of an entry that belongs to another user; empty if there is none
};

enum class privacy_work : std::uint8_t {
    check_all,   ///< changes nothing
    narrow_top,  ///< does not look into subdirectories
    narrow_all,
};

namespace detail {

inline bool is_node_file(std::string_view name) {
    return name == "lock" || std::ranges::contains(node_file_names, name);
}

/// `above` is empty for the top, and else the name of the subdirectory with a slash.
template <file_system FileSystem>
void guard_entries(FileSystem& fs, typename FileSystem::directory& place, const std::string& above, privacy_work work,
                   privacy_finding& found) {
    const auto items = fs.list(place);
    if (!items) return;
    for (const directory_item& item : *items) {
        if (above.empty() && !is_node_file(item.name)) continue;
        // Other users may read `state-path`, to find the node's socket.
        const std::uint32_t forbidden = item.name == "state-path" ? others_write : others_access;
        const auto kept = fs.keep_private(place, item.name, work == privacy_work::check_all ? 0 : forbidden);
        if (kept.error() == errc::foreign_owner) found.foreign = above + item.name;
        if (!kept) continue;
        found.worst = std::max(found.worst, *kept);
        const bool has_users_files = item.name == "staging" || item.name == "carried" || item.name == "contents";
        if (work == privacy_work::narrow_top || !above.empty() || has_users_files) continue;
        if (auto below = fs.open_directory_at(place, item.name))
            guard_entries(fs, *below, item.name + "/", work, found);
    }
}

}  // namespace detail

/// Entries that cannot be examined are left to the code that uses them. Precondition: `place` is the node's own.
template <file_system FileSystem>
privacy_finding guard_node_files(FileSystem& fs, typename FileSystem::directory& place, privacy_work work) {
    privacy_finding found;
    if constexpr (knows_users<FileSystem>) {
        const auto narrow = [&](std::uint32_t forbidden) {
            if (const auto kept = fs.keep_private(place, "", forbidden)) found.worst = std::max(found.worst, *kept);
        };
        // Other programs depend on the permissions of a directory such as /tmp.
        constexpr std::uint32_t public_mode = 01002;
        const auto status = fs.status(place);
        if (status && (status->mode & public_mode) == public_mode) found.worst = privacy::exposed;
        else if (work != privacy_work::check_all) narrow(others_write);
        // A group may be meant to enter, for the socket. A directory that others could write was opened by mistake.
        if (found.worst == privacy::narrowed) narrow(others_access);
        detail::guard_entries(fs, place, "", work, found);
    }
    return found;
}

/// The warning about the directory at `path`. Empty if none is needed.
inline std::string privacy_warning(privacy reached, const std::string& path) {
    if (reached == privacy::kept) return {};
    if (reached == privacy::narrowed) return "narrowed the permissions in " + path + ", which were open to other users";
    return "other users may be able to read and change " + path + ": this node cannot set its owner or permissions";
}

}  // namespace lockstep
