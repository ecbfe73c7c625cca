// The status, the metrics and the changes of members of a `cluster`, for its operator: docs/http_api.md.
// Needs Linux and Boost.JSON: link it, or include <boost/json/src.hpp> in one source.
// With lockstep::compiled_cluster_port, this header reads neither Beast nor Boost.JSON.
#pragma once

#include <lockstep/os/platform.hpp>

#ifdef LOCKSTEP_PORTABLE
#error "cluster_port needs Linux, and a build without LOCKSTEP_PORTABLE: see docs/installing.md"
#else

#include <lockstep/cluster.hpp>
#include <lockstep/cluster/http/machine_port.hpp>

#include <cstdint>
#include <string>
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
        const auto port = detail::open_machine_port(node, address, insecure, hosts);
        if (!port) return port.error();
        return access{*port};
    }
};

}  // namespace lockstep

#endif
