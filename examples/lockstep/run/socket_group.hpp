// Lets the members of --admin-group and of --user-group find and use the Unix sockets of a node.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/os/descriptor.hpp>

#include <sys/types.h>

#include <string>

namespace program {

/// Lets `group` enter the directory `state`, and connect to the socket there. Blocking.
lockstep::result<> share_socket(const std::string& state, ::gid_t group);

/// Lets `group` enter the `.lockstep` of `directory`, and read `state-path` there. Blocking.
lockstep::result<> share_state_path(const std::string& directory, ::gid_t group);

struct user_socket {
    lockstep::os::descriptor listener{};  ///< not open if the present socket stays
    ::ino_t inode = 0;                    ///< of its file
};
/// Gives `group` the socket `.lockstep/user.sock` of `directory`, and makes a new one unless its inode is `present`.
/// A file has only one group, so all users may then enter `.lockstep`. They can open nothing else there. Blocking.
lockstep::result<user_socket> provide_user_socket(const std::string& directory, ::gid_t group, ::ino_t present);
/// `.lockstep` stays open, so that the group's commands can tell that the node is down. Blocking.
void remove_user_socket(const std::string& directory);
/// Undoes provide_user_socket() of an earlier run. Blocking.
void close_to_users(const std::string& directory);

/// Whether the process at the other end of a Unix socket was in `group` when it connected.
bool is_from_group(int connection, ::gid_t group);

}  // namespace program
