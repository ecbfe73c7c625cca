// Serves barriers and locks to the members of --user-group, on the socket `.lockstep/user.sock`.
//
// It shares neither socket nor connections with the admin server. So the node's state stays closed to these users, and
// nothing that they do keeps an admin's command out.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/folder/node/any_folder_node.hpp>
#include <lockstep/os/asio_runtime.hpp>

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <string>

namespace program {

/// Runs on the event loop of `rt`. Stop it before the node.
class user_server {
public:
    // A lock counts from its request to its end.
    static constexpr std::size_t barriers_per_user_max = 64;
    static constexpr std::size_t barriers_max = 256;
    static constexpr std::size_t locks_per_user_max = 64;
    static constexpr std::size_t locks_max = 256;
    /// A connection above this limit replaces the oldest one of the user who has the most idle ones.
    static constexpr std::size_t idle_connections_max = 256;

    /// `directory` is the real path of the replicated directory.
    user_server(lockstep::asio_runtime& rt, lockstep::any_folder_node& node, std::string directory, ::gid_t group);
    ~user_server();

    /// Call once the node has started. Blocking.
    lockstep::result<> listen();
    /// Makes the socket again in the background, if it is gone or closed to the group. Call it regularly.
    void repair();
    void stop();

private:
    class body;
    std::unique_ptr<body> body_;
};

}  // namespace program
