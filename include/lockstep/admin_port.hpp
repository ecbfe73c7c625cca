// The status page, the metrics and the admin routes of a `shared_folder`: docs/shared_folder.md.
// Needs Boost.JSON: link it, or include <boost/json/src.hpp> in one source.
#pragma once

#include <lockstep/folder/http/admin_server.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/shared_folder.hpp>

#include <filesystem>

namespace lockstep {

/// The argument of shared_folder::async_serve(). The server also listens on `admin.sock` in the state directory, for the
/// node's user and root. It does not invite or change members, and its page edits no files.
struct admin_port {
    std::string address{};             ///< "IP:PORT". With port 0, the system chooses. Empty: only the Unix socket
    bool insecure = false;             ///< allows an address other than loopback, although the port is not encrypted
    std::vector<std::string> hosts{};  ///< further names that a request may have as its Host, such as a proxy's

    struct access {
        std::uint16_t port = 0;
        std::string token;  ///< the secret for requests on the port. It is new each time, and is stored nowhere
    };

    /// For async_serve(). After an error, nothing listens.
    result<access> open(embed::hosted_folder& node, const embed::folder_place& place) const {
        if (node.server) return make_error_code(errc::already_exists);
        const auto token = os::new_secret();
        if (!token) return token.error();
        std::error_code error;
        const std::string directory = std::filesystem::canonical(place.directory, error).string();
        if (error) return os::file_error(error.value());
        const auto server = std::make_shared<admin_server>(place.runtime->context(), hooks_of(node.face(), directory));
        server->set_token(*token);
        server->serve_status_page();
        for (const std::string& name : hosts) server->allow_host(name);
        if (!address.empty()) LOCKSTEP_TRY(detail::listen_at_ip(*server, address, insecure));
        LOCKSTEP_TRY(server->listen_in(place.state_directory));
        node.server = server;
        return access{address.empty() ? std::uint16_t{0} : server->port(), *token};
    }
};

}  // namespace lockstep
