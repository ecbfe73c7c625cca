// The HTTP/1.1 server of a node: accepts connections on a port, on a Unix socket or on both, and finds out who calls.
// It knows no route.
#pragma once

#include <lockstep/admin/admin_connection.hpp>
#include <lockstep/admin/foreign_requests.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/asio_streams.hpp>
#include <lockstep/os/loopback.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

/// Runs in the event loop of the io_context. A connection above the limit replaces the one that has been idle for
/// longest.
class http_server {
public:
    using tcp = boost::asio::ip::tcp;
    static constexpr std::size_t connections_max = 320;

    /// `react` is not called after stop(), but lives until the last connection has ended. `waits_name` is the plural
    /// for its requests that wait.
    http_server(boost::asio::io_context& context, request_handler react, const char* waits_name)
        : context_(context), all_(std::make_shared<admin_connections>(std::move(react), waits_name)),
          port_(std::make_shared<listener<tcp>>(context, all_)),
          local_(std::make_shared<listener<admin_socket::protocol>>(context, all_)) {}
    http_server(const http_server&) = delete;
    http_server& operator=(const http_server&) = delete;
    ~http_server() { stop(); }

    /// Fails with the errors of listen_at(). The callers count as `loopback` or `network`.
    result<> listen(const std::string& host, const std::string& port) {
        error_code error;
        tcp::resolver resolver(context_);
        const auto found = resolver.resolve(host, port, tcp::resolver::passive, error);
        if (error) return make_error_code(errc::host_not_found);
        if (auto listening = listen_at(port_->acceptor, {found.begin(), found.end()}); !listening) {
            port_->close();
            return listening;
        }
        port_->callers = is_loopback(endpoint().address()) ? admin_caller::loopback : admin_caller::network;
        port_->accept();
        return {};
    }
    void set_callers(admin_caller of_port) { port_->callers = of_port; }
    bool has_port() const { return port_->acceptor.is_open(); }
    /// Its port is 0 unless has_port().
    tcp::endpoint endpoint() const {
        error_code ignored;
        return port_->acceptor.local_endpoint(ignored);
    }

    /// Listens on `admin.sock`, which stop() removes again. Precondition: no other server uses that directory.
    result<> listen_in(const std::string& directory) {
        auto place = admin_socket::in(directory);
        if (!place) return place.error();
        LOCKSTEP_TRY(place->listen(local_->acceptor));
        socket_ = std::move(*place);
        local_->accept();
        return {};
    }
    /// `allows` gets the descriptor of each connection on the socket that is not from this user or root.
    void allow_users(unique_function<bool(int connection)> allows) { local_->allows = std::move(allows); }

    void stop() {
        all_->stopped = true;
        for (admin_connection* connection : all_->open) connection->break_stream();
        port_->close();
        local_->close();
        if (socket_) socket_->remove();
        socket_.reset();
    }
    /// Like stop(), and also closes all connections. For a node that will answer no request that waits.
    void stop_and_dismiss() {
        stop();
        for (admin_connection* connection : all_->open) connection->dismiss();
    }

private:
    template <class Protocol>
    struct listener : std::enable_shared_from_this<listener<Protocol>> {
        listener(boost::asio::io_context& context, std::shared_ptr<admin_connections> connections)
            : acceptor(context), retry(context), all(std::move(connections)) {}

        void accept() {
            acceptor.async_accept(
                [self = this->shared_from_this()](error_code error, typename Protocol::socket socket) {
                    if (self->all->stopped) return;
                    if (error) return self->accept_later();  // the usual cause is too many open files
                    if (self->all->open.size() >= connections_max) self->close_oldest_idle();
                    const admin_caller caller = self->admit(socket);
                    std::make_shared<admin_connection>(std::move(socket), caller, self->all)->read();
                    self->accept();
                });
        }

        void accept_later() {
            retry.expires_after(std::chrono::milliseconds(100));
            retry.async_wait([self = this->shared_from_this()](error_code cancelled) {
                if (!cancelled && !self->all->stopped) self->accept();
            });
        }

        admin_caller admit(tcp::socket& socket) const {
            // TCP keepalive detects clients whose machine has failed.
            tune_socket(socket.native_handle(), asio_streams_options{}.unacknowledged_max);
            return callers;
        }
        admin_caller admit(admin_socket::protocol::socket& socket) {
            const bool is_allowed = admin_socket::is_from_owner(socket) || (allows && allows(socket.native_handle()));
            return is_allowed ? admin_caller::owner : admin_caller::other_user;
        }

        void close_oldest_idle() {
            static_assert(admin_connections::waits_max < connections_max, "at the limit, some connection must be idle");
            (*std::ranges::find_if(all->open, &admin_connection::is_idle))->close();
        }

        void close() {
            error_code ignored;
            acceptor.close(ignored);
            retry.cancel();
        }

        typename Protocol::acceptor acceptor;
        boost::asio::steady_timer retry;
        std::shared_ptr<admin_connections> all;
        admin_caller callers = admin_caller::network;  ///< of a port
        unique_function<bool(int)> allows;
    };

    boost::asio::io_context& context_;
    std::shared_ptr<admin_connections> all_;
    std::shared_ptr<listener<tcp>> port_;
    std::shared_ptr<listener<admin_socket::protocol>> local_;
    std::optional<admin_socket> socket_;
};

/// Lets `server` listen at "IP:PORT". Takes no host name, since resolving one would block the node's loop. Errors:
/// address_invalid; permission_denied for an address other than loopback, unless `insecure` is set.
template <class Server>
result<> listen_at_ip(Server& server, const std::string& address, bool insecure) {
    const auto parts = split_address(address);
    if (!parts) return parts.error();
    error_code error;
    const auto ip = boost::asio::ip::make_address(parts->host, error);
    if (error) return make_error_code(errc::address_invalid);
    if (!insecure && !is_loopback(ip)) return make_error_code(errc::permission_denied);
    return server.listen(parts->host, std::to_string(parts->port));
}

}  // namespace lockstep::detail
