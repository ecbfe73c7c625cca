// The status, the metrics and the changes of members of a `cluster`, for its operator: docs/http_api.md.
// Needs Linux and Boost.JSON: link it, or include <boost/json/src.hpp> in one source.
#pragma once

#include <lockstep/os/platform.hpp>

#ifdef LOCKSTEP_PORTABLE
#error "cluster_port needs Linux, and a build without LOCKSTEP_PORTABLE: see docs/installing.md"
#else

#include <lockstep/admin/http_server.hpp>
#include <lockstep/cluster.hpp>
#include <lockstep/cluster/http/machine_routes.hpp>
#include <lockstep/os/asio_runtime.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// The argument of cluster::async_serve(). The TCP port only reads: it answers /metrics, /healthz, /readyz and /status.
/// The server also listens on `admin.sock` in the node's directory. There the node's user and root can change members
/// and transfer the lead, as `lockstep -C DIRECTORY` does.
struct cluster_port {
    std::string address{};             ///< "IP:PORT". With port 0, the system chooses. Empty: only the Unix socket
    bool insecure = false;             ///< allows an address other than loopback, although the port is not encrypted
    std::vector<std::string> hosts{};  ///< further names that a request may have as its Host, such as a proxy's

    struct access {
        std::uint16_t port = 0;  ///< 0 without an `address`
    };

    /// For async_serve(). After an error, nothing listens.
    result<access> open(embed::hosted_cluster& node) const {
        if (!node.place.runtime) return make_error_code(errc::unsupported);
        if (node.server) return make_error_code(errc::already_exists);
        auto react = [routes = detail::machine_routes(node, hosts)](const detail::http_request& asked,
                                                                    detail::admin_caller caller) mutable {
            return routes.react(asked, caller);
        };
        const auto opened = std::make_shared<server>(node.place.runtime->context(), std::move(react), "changes");
        if (!address.empty()) LOCKSTEP_TRY(detail::listen_at_ip(*opened, address, insecure));
        LOCKSTEP_TRY(opened->listen_in(node.place.directory));
        node.server = opened;
        return access{opened->endpoint().port()};
    }

private:
    /// A node that has removed itself stops at once, and its answer must still leave.
    struct server : detail::http_server {
        using http_server::http_server;
        ~server() { stop_and_dismiss(); }
    };
};

}  // namespace lockstep

#endif
