// Opens the Unix socket of an admin server to the members of one group.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/file_error.hpp>

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <vector>

namespace program {

/// Lets `group` connect to the socket in the directory `state`.
inline lockstep::result<> share_socket(const std::string& state, ::gid_t group) {
    const std::string path = state + "/" + lockstep::admin_socket::name;
    if (::lchown(path.c_str(), static_cast<::uid_t>(-1), group) != 0) return lockstep::os::file_error(errno);
    if (::chmod(path.c_str(), 0660) != 0) return lockstep::os::file_error(errno);
    return {};
}

/// Whether the process at the other end of a Unix socket was in `group` when it connected.
inline bool is_from_group(int connection, ::gid_t group) {
    ::ucred peer{};
    ::socklen_t size = sizeof peer;
    if (::getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return false;
    if (peer.gid == group) return true;
    size = 0;
    // Without room for the supplementary groups, the call fails and sets their size.
    if (::getsockopt(connection, SOL_SOCKET, SO_PEERGROUPS, nullptr, &size) == 0 || errno != ERANGE) return false;
    std::vector<::gid_t> groups(size / sizeof(::gid_t));
    if (::getsockopt(connection, SOL_SOCKET, SO_PEERGROUPS, groups.data(), &size) != 0) return false;
    return std::ranges::find(groups, group) != groups.end();
}

}  // namespace program
