// The Unix socket of an admin server: a file in a directory, which only its owner and root may use.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/os/descriptor.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/impl/attribute_access.hpp>
#include <lockstep/os/trusted_path.hpp>

#include <boost/asio/local/stream_protocol.hpp>

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <string>
#include <utility>

namespace lockstep {

/// The place of the socket in one directory. A server listens there, and a client connects to endpoint().
class admin_socket {
public:
    using protocol = boost::asio::local::stream_protocol;
    static constexpr const char* name = "admin.sock";
    /// The socket of `lockstep run --user-group`, which is always in `.lockstep`.
    static constexpr const char* user_name = "user.sock";

    /// Opens `directory`, whose path may have any length. The socket need not exist.
    static result<admin_socket> in(const std::string& directory, const char* file = name) {
        auto opened = os::open_trusted_path(directory);
        if (!opened) return opened.error();
        // The path through /proc is short, and no rename can redirect it.
        std::string path = directory + "/" + file;
        if (os::detail::has_proc() || path.size() >= sizeof(sockaddr_un::sun_path) - 1)
            path = os::detail::path_through_proc(opened->get(), file);
        return admin_socket(std::move(*opened), file, std::move(path));
    }

    /// Valid while this object exists.
    protocol::endpoint endpoint() const { return {path_}; }

    /// Creates the socket with mode 0600, in the place of one that a killed process has left.
    result<> listen(protocol::acceptor& acceptor) const {
        remove();
        error_code error;
        acceptor.open(protocol(), error);
        // On Linux, bind() gives the file the mode of the socket. So the file never has a wider one.
        if (!error && ::fchmod(acceptor.native_handle(), 0600) != 0) error = os::file_error(errno);
        if (!error) acceptor.bind(endpoint(), error);
        // Entries from a default ACL would take effect as soon as a group gets the socket.
        if (!error) ::lremovexattr(path_.c_str(), "system.posix_acl_access");
        if (!error) acceptor.listen(protocol::acceptor::max_listen_connections, error);
        if (!error) return {};
        error_code ignored;
        acceptor.close(ignored);
        return error;
    }

    /// Removes the socket, since some backup programs fail on one.
    void remove() const { ::unlinkat(directory_.get(), file_.c_str(), 0); }

    /// Whether the other end runs as this process's user or as root. The mode alone is not enough: `chmod -R` widens it.
    static bool is_from_owner(protocol::socket& connection) {
        ::ucred peer{};
        ::socklen_t size = sizeof peer;
        if (::getsockopt(connection.native_handle(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return false;
        return os::is_self_or_root(peer.uid);
    }

private:
    admin_socket(os::descriptor directory, std::string file, std::string path)
        : directory_(std::move(directory)), file_(std::move(file)), path_(std::move(path)) {}

    os::descriptor directory_;
    std::string file_;
    std::string path_;
};

}  // namespace lockstep
