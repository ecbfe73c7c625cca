// Judges and explains the state that the library finds for a directory, and creates the place for a new one.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/folder/embed/state_place.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <filesystem>
#include <string>
#include <string_view>

namespace program {

using lockstep::state_place::directory_record_name;
using lockstep::state_place::find_state;
using lockstep::state_place::found_state;
using lockstep::state_place::holds_key;
using lockstep::state_place::holds_state;
using lockstep::state_place::is_open_to_users;
using lockstep::state_place::is_service_state;
using lockstep::state_place::owner_of;
using lockstep::state_place::record_directory;
using lockstep::state_place::recorded_directory;

inline constexpr const char* foreign_owner_advice =
    ". Start the node as that user. If you trust those files, you can also take them over with `chown -R`";

/// Why the state cannot be used, and what to do. Empty if it is usable, or if there is none.
std::string problem_of(const found_state& found);

/// The absolute path of a directory, without links. The functions below take such a path.
lockstep::result<std::string> real_directory(const std::string& path);

/// Whether this is the directory of a node that replicates a state machine.
bool holds_machine_state(const std::filesystem::path& place);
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

}  // namespace program
