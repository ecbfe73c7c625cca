// Finds the state that belongs to a replicated directory, and chooses the place for a new one. A shared_folder
// and the program `lockstep` agree on both. A `directory` is an absolute path without links. Blocking.
//
// The two name each other: `DIR/.lockstep/state-path` names the state, and `<state>/directory` names DIR. The first
// leads a moved directory to its state. The second finds the state of a directory that has lost its `.lockstep`, and
// tells a copy of a directory from the original.
//
// Any user who may write in DIR can replace `.lockstep`. So another user's `.lockstep` may name only a state of that user,
// and gives way to a state that this user or root has for DIR.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/os/path_rights.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

namespace lockstep::state_place {

namespace fs = std::filesystem;

inline constexpr std::string_view directory_record_name = "directory";

struct found_state {
    enum class what : std::uint8_t {
        none,        ///< no node has used the directory
        inside,      ///< the state is in `.lockstep`
        apart,       ///< the state is elsewhere
        gone,        ///< a node has used the directory, and its state is missing
        copied,      ///< the directory is a copy of `original`, which owns the state
        unreadable,  ///< the user may not look
        foreign,     ///< the `.lockstep` or the state is another user's, and they do not belong together
        nested,      ///< another user's node is inside `original`, the directory of a different user's node
    };
    what kind = what::none;
    std::string directory;
    std::string state{};  ///< empty if unknown
    std::string original{};
    os::user_number user = 0;  ///< the node's user, by the owners of its directories
    /// With `unreadable`: the node serves a group of users, of which this user may be a member.
    bool serves_users = false;

    bool is_usable() const { return kind == what::inside || kind == what::apart; }
};

/// Whether this is the mode that `.lockstep` has if its node serves a group of users.
constexpr bool is_open_to_users(std::uint32_t mode) { return (mode & 07) == 01; }

/// Opens a directory of any user. Needs no permission to list it.
LOCKSTEP_DECL result<os::posix_file_system::directory> enter(const fs::path& place);
/// The `.lockstep` of a replicated directory.
LOCKSTEP_DECL fs::path control_of(const fs::path& directory);
LOCKSTEP_DECL bool is_there(const fs::path& path);
LOCKSTEP_DECL bool is_forbidden(const fs::path& path);
LOCKSTEP_DECL bool is_same(const fs::path& a, const fs::path& b);

/// Whether a state has this file, perhaps among those that its node has rescued.
LOCKSTEP_DECL bool holds_file(const fs::path& place, const char* name);
LOCKSTEP_DECL bool holds_state(const fs::path& place);
LOCKSTEP_DECL bool holds_key(const fs::path& place);
/// Whether the system's unit has made this directory.
LOCKSTEP_DECL bool is_service_state(const fs::path& place);
/// The owner of a directory. On a file system that keeps no owners, it is this user.
LOCKSTEP_DECL result<os::user_number> owner_of(const fs::path& place);

LOCKSTEP_DECL found_state find_state(const std::string& directory);

/// The directory of all default states. Empty if the user has no home.
LOCKSTEP_DECL fs::path states_home();

struct new_place {
    fs::path path;
    std::string problem;  ///< why there is no `path`
};
/// For a directory that has no state. Creates nothing.
LOCKSTEP_DECL new_place place_for_new_state(const std::string& directory);

/// The directory that last ran with this state. Empty if none did.
LOCKSTEP_DECL std::string recorded_directory(const std::string& state);
/// Call it while the node holds the state's lock.
LOCKSTEP_DECL result<> record_directory(const std::string& state, const std::string& directory);

}  // namespace lockstep::state_place

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/embed/impl/state_place.ipp>
#endif
