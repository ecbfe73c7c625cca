#pragma once

#include <lockstep/admin/http_server.hpp>
#include <lockstep/cluster/http/machine_port.hpp>
#include <lockstep/cluster/http/machine_routes.hpp>
#include <lockstep/os/asio_runtime.hpp>

#include <memory>
#include <utility>

namespace lockstep::detail {

/// A node that has removed itself stops at once, and its answer must still leave.
struct machine_server : http_server {
    using http_server::http_server;
    ~machine_server() { stop_and_dismiss(); }
};

LOCKSTEP_PORT_DECL result<std::uint16_t> open_machine_port(embed::hosted_cluster& node, const std::string& address,
                                                           bool insecure, const std::vector<std::string>& hosts) {
    if (!node.place.runtime) return make_error_code(errc::unsupported);
    if (node.server) return make_error_code(errc::already_exists);
    auto react = [routes = machine_routes(node, hosts)](const http_request& asked, admin_caller caller) mutable {
        return routes.react(asked, caller);
    };
    const auto opened = std::make_shared<machine_server>(node.place.runtime->context(), std::move(react), "changes");
    if (!address.empty()) LOCKSTEP_TRY(listen_at_ip(*opened, address, insecure));
    LOCKSTEP_TRY(opened->listen_in(node.place.directory));
    node.server = opened;
    return opened->endpoint().port();
}

}  // namespace lockstep::detail
