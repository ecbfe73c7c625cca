// Asks the kernel who listens on a node's socket, and lets root work with the rights of that process.
#pragma once

#include "local_node.hpp"

#include <lockstep/base/result.hpp>
#include <lockstep/os/descriptor.hpp>

#include <sys/types.h>

#include <vector>

namespace program {

/// The process at the other end of a Unix socket, as it was when it connected or began to listen.
struct socket_peer {
    ::pid_t process = 0;
    ::uid_t user = 0;
    ::gid_t group = 0;
    std::vector<::gid_t> groups{};  ///< the supplementary ones
};
lockstep::result<socket_peer> peer_of(int connection);

/// Returns a blocking socket, without waiting. Fails with connection_refused if no node runs, and with foreign_owner if
/// the listener is not the node's user.
lockstep::result<lockstep::os::descriptor> connect_to_node(const local_node& node);

/// If root runs the program for another user's node, the process becomes that user for good. It stays root if that node
/// may write all files anyway, as the system's service may.
lockstep::result<> take_rights_of(const local_node& node);

/// Makes root's process the owner of a stopped service's `state`, for good. Like the service, it may still open all files.
/// Precondition: the process has one thread.
lockstep::result<> take_rights_of_service(const std::string& state);

}  // namespace program
