#include "node_user.hpp"

#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/trusted_path.hpp>

#include <grp.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <cstdlib>
#include <fstream>

namespace program {
namespace {

/// Empty if the file cannot be read.
std::string process_file(const std::string& process, const char* name) {
    std::ifstream file("/proc/" + process + "/" + name);
    std::string text;
    std::getline(file, text, '\0');
    return text;
}

/// Any user can get capabilities in a user name space, or by starting a setuid program. Those do not count.
bool may_write_all_files(const socket_peer& peer) {
    constexpr std::string_view effective = "\nCapEff:\t";
    const std::string process = std::to_string(peer.process), user = std::to_string(peer.user) + "\t";
    const std::string status = process_file(process, "status");
    const auto at = status.find(effective);
    if (at == status.npos || !status.contains("\nUid:\t" + user + user + user)) return false;
    const auto capabilities = std::strtoull(status.c_str() + at + effective.size(), nullptr, 16);
    return (capabilities >> CAP_DAC_OVERRIDE & 1) != 0 &&
           process_file(process, "uid_map") == process_file("self", "uid_map");
}

}  // namespace

lockstep::result<socket_peer> peer_of(int connection) {
    ::ucred credentials{};
    ::socklen_t size = sizeof credentials;
    if (::getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &credentials, &size) != 0)
        return lockstep::os::file_error(errno);
    socket_peer peer{credentials.pid, credentials.uid, credentials.gid};
    size = 0;
    // Without room for the supplementary groups, the call fails and sets their size.
    if (::getsockopt(connection, SOL_SOCKET, SO_PEERGROUPS, nullptr, &size) == 0 || errno != ERANGE) return peer;
    peer.groups.resize(size / sizeof(::gid_t));
    if (::getsockopt(connection, SOL_SOCKET, SO_PEERGROUPS, peer.groups.data(), &size) != 0)
        return lockstep::os::file_error(errno);
    return peer;
}

lockstep::result<lockstep::os::descriptor> connect_to_node(const local_node& node) {
    using lockstep::os::is_self_or_root;
    const auto place = lockstep::admin_socket::in(node.state, node.socket_name());
    if (!place) return place.error();
    const auto endpoint = place->endpoint();
    lockstep::os::descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket || ::connect(socket.get(), endpoint.data(), static_cast<::socklen_t>(endpoint.size())) != 0)
        return errno == ENOENT || errno == ECONNREFUSED ? make_error_code(lockstep::errc::connection_refused)
                                                        : lockstep::os::file_error(errno);
    if (::fcntl(socket.get(), F_SETFL, 0) != 0) return lockstep::os::file_error(errno);
    const auto peer = peer_of(socket.get());
    if (!peer) return peer.error();
    // After `chown -R root`, only the node can make a socket in `.lockstep`, and a user cannot see whose the state is.
    if (node.is_for_user && node.user == 0) return socket;
    if (peer->user == node.user || (is_self_or_root(peer->user) && is_self_or_root(node.user))) return socket;
    return make_error_code(lockstep::errc::foreign_owner);
}

lockstep::result<> take_rights_of(const local_node& node) {
    if (::geteuid() != 0 || node.user == 0) return {};
    const auto socket = connect_to_node(node);
    if (!socket) return socket.error();
    const auto peer = peer_of(socket->get());
    if (!peer) return peer.error();
    if (may_write_all_files(*peer)) return {};
    if (::setgroups(peer->groups.size(), peer->groups.data()) != 0) return lockstep::os::file_error(errno);
    if (::setgid(peer->group) != 0) return lockstep::os::file_error(errno);
    if (::setuid(peer->user) != 0) return lockstep::os::file_error(errno);
    return {};
}

lockstep::result<> take_rights_of_service(const std::string& state) {
    constexpr unsigned all_files = 1u << CAP_DAC_OVERRIDE;
    ::__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    const ::__user_cap_data_struct kept[_LINUX_CAPABILITY_U32S_3]{{all_files, all_files, 0}, {}};
    struct ::stat owner{};
    const bool is_taken = ::stat(state.c_str(), &owner) == 0 && ::prctl(PR_SET_KEEPCAPS, 1) == 0 &&
                          ::setgroups(0, nullptr) == 0 && ::setgid(owner.st_gid) == 0 && ::setuid(owner.st_uid) == 0 &&
                          ::syscall(SYS_capset, &header, kept) == 0;
    if (!is_taken) return lockstep::os::file_error(errno);
    return {};
}

}  // namespace program
