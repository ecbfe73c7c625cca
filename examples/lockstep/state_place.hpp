// Finds the state that belongs to a replicated directory, and chooses the place for a new one.
//
// The two name each other: `DIR/.lockstep/state-path` names the state, and `<state>/directory` names DIR. The first
// leads a moved directory to its state. The second finds the state of a directory that has lost its `.lockstep`, and
// tells a copy of a directory from the original.
//
// Any user who may write in DIR can replace `.lockstep`. So another user's `.lockstep` may name only a state of that user,
// and gives way to a state that this user or root has for DIR.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

namespace program {

inline constexpr std::string_view directory_record_name = "directory";
inline constexpr const char* foreign_owner_advice =
    ". Start the node as that user. If you trust those files, you can also take them over with `chown -R`";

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
    ::uid_t user = 0;           ///< the node's user, by the owners of its directories
    bool serves_users = false;  ///< with `unreadable`: the node has a --user-group, of which this user may be a member

    bool is_usable() const { return kind == what::inside || kind == what::apart; }
    /// Why the state cannot be used, and what to do. Empty if it is usable, or if there is none.
    std::string problem() const;
};

/// The absolute path of a directory, without links. The functions below take such a path.
lockstep::result<std::string> real_directory(const std::string& path);

/// Whether this is the mode that `.lockstep` gets from --user-group.
constexpr bool is_open_to_users(::mode_t mode) { return (mode & 07) == 01; }

bool holds_state(const std::filesystem::path& place);
/// Whether this is the directory of a node that replicates a state machine.
bool holds_machine_state(const std::filesystem::path& place);
bool holds_key(const std::filesystem::path& place);
/// Whether the system's unit has made this directory.
bool is_service_state(const std::filesystem::path& place);
/// The owner of a directory. On a file system that keeps no owners, it is this user.
lockstep::result<::uid_t> owner_of(const std::filesystem::path& place);

found_state find_state(const std::string& directory);
/// Looks at `directory`, and then at each one above it.
found_state find_state_upwards(const std::string& directory);

/// The command that frees a directory, in quotes for a message.
std::string leave_command(const std::string& directory);

/// Like `mkdir -p` for the replicated directory, unless it has a state: it is then on an absent disk, or was removed.
lockstep::result<> make_directory_of_new_node(const lockstep::node_options& node);

/// Opens the directory `name` beside this user's default states. With `creates`, a missing one is made private.
lockstep::result<lockstep::os::posix_file_system::directory> open_beside_states(std::string_view name, bool creates);

/// Sets `node.state_directory` if the user has given none, and creates the directories above a default place. Returns
/// an error message, or nothing.
std::string place_state(const std::string& directory, lockstep::node_options& node);

/// The file with which a user lets a node with --found-on-request found a cluster.
std::string founding_request(const std::string& state);
/// Whether a start with these options would found a cluster with keys, although nobody has asked for that.
bool founds_unasked(const lockstep::node_options& node);

/// The directory that last ran with this state. Empty if none did.
std::string recorded_directory(const std::string& state);
/// Call it while the node holds the state's lock.
lockstep::result<> record_directory(const std::string& state, const std::string& directory);

}  // namespace program
