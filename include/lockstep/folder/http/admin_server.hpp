// The admin server of a node: HTTP/1.1 on a port, on a Unix socket or on both, in the event loop of the node.
// docs/http_api.md lists the routes, their answers, and who may use them.
#pragma once

#include <lockstep/admin/http_server.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/admin_routes.hpp>
#include <lockstep/folder/http/overview_json.hpp>
#include <lockstep/folder/http/page_edits.hpp>
#include <lockstep/folder/http/page_routes.hpp>

#include <boost/asio/io_context.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep {

/// Runs in the event loop of the io_context. Limits: connections_max connections, barriers_max of them waiting for a
/// barrier or a change of members, and 64 KiB per request. A connection above the limit replaces the one that has been
/// idle for longest.
class admin_server {
public:
    static constexpr std::size_t connections_max = detail::http_server::connections_max;
    /// Less than connections_max, so that /status still answers when many scripts wait for barriers.
    static constexpr std::size_t barriers_max = detail::admin_connections::waits_max;
    static constexpr std::uint64_t timeout_ms_max = detail::request_parameters::timeout_ms_max;

    admin_server(boost::asio::io_context& context, admin_hooks hooks)
        : routes_(std::make_shared<detail::admin_routes>(std::move(hooks))),
          server_(
              context, [routes = routes_](const auto& asked, auto caller) { return routes->react(asked, caller); },
              "barriers") {}
    admin_server(const admin_server&) = delete;
    admin_server& operator=(const admin_server&) = delete;
    ~admin_server() { stop(); }

    /// Starts accepting connections on a port. Fails with the errors of listen_at().
    result<> listen(const std::string& host, const std::string& port) {
        LOCKSTEP_TRY(server_.listen(host, port));
        allow_host(host);
        return {};
    }

    /// Like listen(), but the port answers only /metrics, /healthz and /readyz, under any host name.
    result<> listen_for_metrics(const std::string& host, const std::string& port) {
        LOCKSTEP_TRY(listen(host, port));
        server_.set_callers(detail::admin_caller::monitor);
        return {};
    }

    /// Serves the page, for which `overview` gives the answer to GET /overview. POST /open-page on the Unix socket then
    /// tells the page's address. If the server has no port, that request opens one on 127.0.0.1, which takes no commands.
    /// The address holds a ticket, which the page trades for a session with POST /page-session.
    /// With `edit`, a page that has a session can restore files and settle conflicts, on either kind of port.
    void serve_page(unique_function<std::string()> overview, page_editor edit = {}) {
        takes_edits_ = static_cast<bool>(edit);
        if (takes_edits_) routes_->add(detail::page_edit_routes(std::move(edit)));
        auto routes = detail::page_routes(std::move(overview));
        routes.push_back({.path = "/open-page",
                          .method = detail::http_verb::post,
                          .needs = detail::admin_route::access::socket,
                          .react = [this](const detail::query&, const detail::http_request&) { return open_page(); }});
        routes.push_back({.path = "/page-session",
                          .method = detail::http_verb::post,
                          .needs = detail::admin_route::access::anybody,
                          .react = [this](const detail::query&, const auto& asked) { return begin_session(asked); }});
        routes_->add(std::move(routes));
    }

    /// Serves the page with the overview of the node's status.
    void serve_status_page(page_editor edit = {}) {
        serve_page([this] { return overview_json(routes_->status()); }, std::move(edit));
    }

    /// Starts accepting connections on the Unix socket `admin.sock` in `directory`, which stop() removes again.
    /// Precondition: no other server uses that directory. The state directory of a started node is locked, and fits.
    result<> listen_in(const std::string& directory) { return server_.listen_in(directory); }

    /// Lets further users use the Unix socket: those for whose connection, given as a descriptor, `allows` returns true.
    /// The caller must widen the socket's mode for them.
    void allow_users(unique_function<bool(int connection)> allows) { server_.allow_users(std::move(allows)); }

    /// On a loopback address, a request is refused if its Host is a name with a dot. This allows one such name, for
    /// example that of a proxy. The name given to listen() is always allowed.
    void allow_host(std::string name) { routes_->allow_host(std::move(name)); }

    /// On a port, all requests must have this token, except for the probes, the metrics and the page's own files.
    /// Without one, only the socket answers them. admin_hooks::is_open_cluster frees some more.
    void set_token(std::string token) { routes_->set_token(std::move(token)); }

    /// The port in use. After listening on port 0, the port that the system chose. Precondition:
    /// listen() has succeeded.
    std::uint16_t port() const { return server_.endpoint().port(); }

    void stop() {
        server_.stop();
        routes_->stop();
    }

private:
    detail::admin_answer begin_session(const detail::http_request& asked) {
        using detail::http_status;
        const auto session = routes_->sessions().trade(asked["Authorization"], detail::page_sessions::clock::now());
        if (session)
            return {http_status::ok,
                    boost::json::serialize(boost::json::object{{"session", *session}, {"may_edit", takes_edits_}})};
        if (session.error() != errc::permission_denied)
            return detail::admin_answer::failure(http_status::service_unavailable, session.error().message());
        return detail::admin_answer::failure(http_status::forbidden, "this address was used before, or has expired");
    }

    detail::admin_answer open_page() {
        using detail::http_status;
        const auto ticket = routes_->sessions().new_ticket(detail::page_sessions::clock::now());
        if (!ticket) return detail::admin_answer::failure(http_status::service_unavailable, ticket.error().message());
        if (!server_.has_port()) {
            if (const auto listening = listen("127.0.0.1", "0"); !listening)
                return detail::admin_answer::failure(http_status::service_unavailable,
                                                     "cannot open a port: " + listening.error().message());
            server_.set_callers(detail::admin_caller::viewer);
        }
        const auto address = server_.endpoint().address();
        const std::string host =
            address.is_unspecified() ? (address.is_v4() ? "127.0.0.1" : "::1") : address.to_string();
        const std::string url = "http://" + (address.is_v4() ? host : "[" + host + "]") + ":" + std::to_string(port()) +
                                "/#ticket=" + *ticket;
        return {http_status::ok, boost::json::serialize(boost::json::object{{"url", url}})};
    }

    std::shared_ptr<detail::admin_routes> routes_;  ///< shared with the connections, which may outlive the server
    detail::http_server server_;
    bool takes_edits_ = false;
};

}  // namespace lockstep
