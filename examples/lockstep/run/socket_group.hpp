// Lets the members of one group find and use the Unix socket of a node.
#pragma once

#include <lockstep/base/result.hpp>

#include <sys/types.h>

#include <string>

namespace program {

/// Lets `group` enter the directory `state`, and connect to the socket there. Blocking.
lockstep::result<> share_socket(const std::string& state, ::gid_t group);

/// Lets `group` enter the `.lockstep` of `directory`, and read `state-path` there. Blocking.
lockstep::result<> share_state_path(const std::string& directory, ::gid_t group);

/// Whether the process at the other end of a Unix socket was in `group` when it connected.
bool is_from_group(int connection, ::gid_t group);

}  // namespace program
