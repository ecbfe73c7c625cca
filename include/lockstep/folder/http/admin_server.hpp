// The admin server of a node: HTTP/1.1 on a port, on a Unix socket or on both, in the event loop of the node.
// docs/http_api.md lists the routes, their answers, and who may use them.
#pragma once

#include <lockstep/folder/http/admin_connection.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/overview_json.hpp>
#include <lockstep/folder/http/page_edits.hpp>
#include <lockstep/folder/http/page_routes.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/asio_streams.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// Runs in the event loop of the io_context. Limits: connections_max connections, barriers_max of them waiting for a
/// barrier or a change of members, and 64 KiB per request. A connection above the limit replaces the one that has been
/// idle for longest.
class admin_server {
public:
    static constexpr std::size_t connections_max = 320;
    /// Less than connections_max, so that /status still answers when many scripts wait for barriers.
    static constexpr std::size_t barriers_max = detail::admin_connections::waits_max;
    static constexpr std::uint64_t timeout_ms_max = detail::admin_routes::timeout_ms_max;

    admin_server(boost::asio::io_context& context, admin_hooks hooks)
        : context_(context), all_(std::make_shared<detail::admin_connections>(std::move(hooks))),
          port_(std::make_shared<listener<tcp>>(context, all_)),
          local_(std::make_shared<listener<admin_socket::protocol>>(context, all_)) {}
    admin_server(const admin_server&) = delete;
    admin_server& operator=(const admin_server&) = delete;
    ~admin_server() { stop(); }

    /// Starts accepting connections on a port. Fails with the errors of listen_at().
    result<> listen(const std::string& host, const std::string& port) {
        error_code error;
        tcp::resolver resolver(context_);
        const auto found = resolver.resolve(host, port, tcp::resolver::passive, error);
        if (error) return make_error_code(errc::host_not_found);
        LOCKSTEP_TRY(listen_at(port_->acceptor, {found.begin(), found.end()}));
        const bool is_loopback = detail::is_loopback(port_->acceptor.local_endpoint(error).address());
        port_->callers = is_loopback ? detail::admin_caller::loopback : detail::admin_caller::network;
        allow_host(host);
        port_->accept();
        return {};
    }

    /// Like listen(), but the port answers only /metrics, /healthz and /readyz, under any host name.
    result<> listen_for_metrics(const std::string& host, const std::string& port) {
        LOCKSTEP_TRY(listen(host, port));
        port_->callers = detail::admin_caller::monitor;
        return {};
    }

    /// Serves the page, for which `overview` gives the answer to GET /overview. POST /open-page on the Unix socket then
    /// tells the page's address. If the server has no port, that request opens one on 127.0.0.1, which takes no commands.
    /// The address holds a ticket, which the page trades for a session with POST /page-session.
    /// With `edit`, a page that has a session can restore files and settle conflicts, on either kind of port.
    void serve_page(unique_function<std::string()> overview, page_editor edit = {}) {
        takes_edits_ = static_cast<bool>(edit);
        if (takes_edits_) all_->routes.add(detail::page_edit_routes(std::move(edit)));
        auto routes = detail::page_routes(std::move(overview));
        routes.push_back({.path = "/open-page",
                          .method = detail::http_verb::post,
                          .needs = detail::admin_route::access::socket,
                          .react = [this](const detail::query&, const detail::http_request&) { return open_page(); }});
        routes.push_back({.path = "/page-session",
                          .method = detail::http_verb::post,
                          .needs = detail::admin_route::access::anybody,
                          .react = [this](const detail::query&, const auto& asked) { return begin_session(asked); }});
        all_->routes.add(std::move(routes));
    }

    /// Serves the page with the overview of the node's status.
    void serve_status_page(page_editor edit = {}) {
        serve_page([this] { return overview_json(all_->routes.status()); }, std::move(edit));
    }

    /// Starts accepting connections on the Unix socket `admin.sock` in `directory`, which stop() removes again.
    /// Precondition: no other server uses that directory. The state directory of a started node is locked, and fits.
    result<> listen_in(const std::string& directory) {
        auto place = admin_socket::in(directory);
        if (!place) return place.error();
        LOCKSTEP_TRY(place->listen(local_->acceptor));
        socket_ = std::move(*place);
        local_->accept();
        return {};
    }

    /// Lets further users use the Unix socket: those for whose connection, given as a descriptor, `allows` returns true.
    /// The caller must widen the socket's mode for them.
    void allow_users(unique_function<bool(int connection)> allows) { local_->allows = std::move(allows); }

    /// On a loopback address, a request is refused if its Host is a name with a dot. This allows one such name, for
    /// example that of a proxy. The name given to listen() is always allowed.
    void allow_host(std::string name) { all_->routes.allow_host(std::move(name)); }

    /// On a port, requests for contents and history must have this token. Without one, only the socket answers them.
    void set_token(std::string token) { all_->routes.set_token(std::move(token)); }

    /// The port in use. After listening on port 0, the port that the system chose. Precondition:
    /// listen() has succeeded.
    std::uint16_t port() const {
        error_code ignored;
        return port_->acceptor.local_endpoint(ignored).port();
    }

    void stop() {
        all_->stopped = true;
        for (detail::admin_connection* connection : all_->open) connection->break_stream();
        all_->routes.stop();
        port_->close();
        local_->close();
        if (socket_) socket_->remove();
        socket_.reset();
    }

private:
    using tcp = boost::asio::ip::tcp;

    detail::admin_answer begin_session(const detail::http_request& asked) {
        using detail::http_status;
        const auto session = all_->routes.sessions().trade(asked["Authorization"], detail::page_sessions::clock::now());
        if (session)
            return {http_status::ok,
                    boost::json::serialize(boost::json::object{{"session", *session}, {"may_edit", takes_edits_}})};
        if (session.error() != errc::permission_denied)
            return detail::admin_answer::failure(http_status::service_unavailable, session.error().message());
        return detail::admin_answer::failure(http_status::forbidden, "this address was used before, or has expired");
    }

    detail::admin_answer open_page() {
        using detail::http_status;
        const auto ticket = all_->routes.sessions().new_ticket(detail::page_sessions::clock::now());
        if (!ticket) return detail::admin_answer::failure(http_status::service_unavailable, ticket.error().message());
        if (!port_->acceptor.is_open()) {
            if (const auto listening = listen("127.0.0.1", "0"); !listening) {
                port_->close();
                return detail::admin_answer::failure(http_status::service_unavailable,
                                                     "cannot open a port: " + listening.error().message());
            }
            port_->callers = detail::admin_caller::viewer;
        }
        error_code ignored;
        const auto address = port_->acceptor.local_endpoint(ignored).address();
        const std::string host =
            address.is_unspecified() ? (address.is_v4() ? "127.0.0.1" : "::1") : address.to_string();
        const std::string url = "http://" + (address.is_v4() ? host : "[" + host + "]") + ":" + std::to_string(port()) +
                                "/#ticket=" + *ticket;
        return {http_status::ok, boost::json::serialize(boost::json::object{{"url", url}})};
    }

    template <class Protocol>
    struct listener : std::enable_shared_from_this<listener<Protocol>> {
        listener(boost::asio::io_context& context, std::shared_ptr<detail::admin_connections> connections)
            : acceptor(context), retry(context), all(std::move(connections)) {}

        void accept() {
            acceptor.async_accept(
                [self = this->shared_from_this()](error_code error, typename Protocol::socket socket) {
                    if (self->all->stopped) return;
                    if (error) return self->accept_later();  // the usual cause is too many open files
                    if (self->all->open.size() >= connections_max) self->close_oldest_idle();
                    const detail::admin_caller caller = self->admit(socket);
                    std::make_shared<detail::admin_connection>(std::move(socket), caller, self->all)->read();
                    self->accept();
                });
        }

        void accept_later() {
            retry.expires_after(std::chrono::milliseconds(100));
            retry.async_wait([self = this->shared_from_this()](error_code cancelled) {
                if (!cancelled && !self->all->stopped) self->accept();
            });
        }

        detail::admin_caller admit(tcp::socket& socket) const {
            // TCP keepalive detects clients whose machine has failed.
            tune_socket(socket.native_handle(), asio_streams_options{}.unacknowledged_max);
            return callers;
        }
        detail::admin_caller admit(admin_socket::protocol::socket& socket) {
            const bool is_allowed = admin_socket::is_from_owner(socket) || (allows && allows(socket.native_handle()));
            return is_allowed ? detail::admin_caller::owner : detail::admin_caller::other_user;
        }

        void close_oldest_idle() {
            static_assert(barriers_max < connections_max, "at the limit, some connection must be idle");
            (*std::ranges::find_if(all->open, &detail::admin_connection::is_idle))->close();
        }

        void close() {
            error_code ignored;
            acceptor.close(ignored);
            retry.cancel();
        }

        typename Protocol::acceptor acceptor;
        boost::asio::steady_timer retry;
        std::shared_ptr<detail::admin_connections> all;
        detail::admin_caller callers = detail::admin_caller::network;  ///< of a port
        unique_function<bool(int)> allows;
    };

    boost::asio::io_context& context_;
    std::shared_ptr<detail::admin_connections> all_;
    std::shared_ptr<listener<tcp>> port_;
    std::shared_ptr<listener<admin_socket::protocol>> local_;
    std::optional<admin_socket> socket_;
    bool takes_edits_ = false;
};

}  // namespace lockstep
