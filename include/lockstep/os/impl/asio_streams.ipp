#pragma once

#include <lockstep/os/asio_streams.hpp>

#include <lockstep/base/parse_number.hpp>

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/write.hpp>

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace lockstep {
namespace detail {

/// Parses a numeric IP address.
inline result<boost::asio::ip::tcp::endpoint> numeric_endpoint(const host_and_port& where) {
    error_code error;
    const auto ip = boost::asio::ip::make_address(where.host, error);
    if (error) return error_code(errc::address_invalid);
    return boost::asio::ip::tcp::endpoint(ip, where.port);
}

/// A timeout on an established connection means that the connection is lost.
inline error_code stream_error(const error_code& error) {
    return error == boost::asio::error::timed_out ? error_code(errc::connection_lost) : network_error(error);
}

/// Writes what a non-blocking socket accepts at once, and removes that from `parts`.
inline error_code write_at_once(boost::asio::ip::tcp::socket& socket, std::vector<boost::asio::const_buffer>& parts) {
    error_code error;
    std::size_t count = socket.write_some(parts, error);
    auto rest = parts.begin();
    for (; rest != parts.end() && rest->size() <= count; ++rest) count -= rest->size();
    if (rest != parts.end()) *rest += count;
    parts.erase(parts.begin(), rest);
    return error == boost::asio::error::would_block ? error_code() : error;
}

}  // namespace detail

LOCKSTEP_DECL result<host_and_port> split_address(std::string_view address) {
    const auto colon = address.rfind(':');
    if (colon == std::string_view::npos || colon == 0) return error_code(errc::address_invalid);
    std::string_view host = address.substr(0, colon);
    const std::string_view digits = address.substr(colon + 1);
    if (host.front() == '[') {
        if (host.size() < 3 || host.back() != ']') return error_code(errc::address_invalid);
        host = host.substr(1, host.size() - 2);
    } else if (host.contains(':')) {
        return error_code(errc::address_invalid);
    }
    const auto port = parse_number<std::uint16_t>(digits);
    if (!port) return error_code(errc::address_invalid);
    return host_and_port{std::string(host), *port};
}

LOCKSTEP_DECL void tune_socket(int socket, duration unacknowledged_max) noexcept {
    const auto set = [socket](int level, int name, int value) {
        ::setsockopt(socket, level, name, &value, sizeof value);
    };
    constexpr int idle_seconds = 30;  // longer than a link at rest is silent, so that it needs no probes of the kernel
    set(IPPROTO_TCP, TCP_NODELAY, 1);
    set(SOL_SOCKET, SO_KEEPALIVE, 1);
    set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
    set(IPPROTO_TCP, TCP_KEEPCNT, 3);
#ifdef __APPLE__
    const auto limit = std::chrono::ceil<std::chrono::seconds>(unacknowledged_max);
    set(IPPROTO_TCP, TCP_KEEPALIVE, idle_seconds);
    set(IPPROTO_TCP, TCP_RXT_CONNDROPTIME, static_cast<int>(limit.count()));
#else
    const auto limit = std::chrono::duration_cast<std::chrono::milliseconds>(unacknowledged_max);
    set(IPPROTO_TCP, TCP_KEEPIDLE, idle_seconds);
    set(IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(limit.count()));
#endif
    ::fcntl(socket, F_SETFD, FD_CLOEXEC);
}

// --- streams ---

LOCKSTEP_DECL asio_stream::asio_stream(boost::asio::ip::tcp::socket socket, asio_runtime* rt)
    : state_(std::make_shared<state>(std::move(socket), rt)) {
    error_code ignored;  // write() checks the mode
    state_->socket.non_blocking(true, ignored);
}

LOCKSTEP_DECL asio_stream::~asio_stream() { close(); }

LOCKSTEP_DECL void asio_stream::close() {
    if (state_->closed) return;
    state_->closed = true;
    error_code ignored;
    state_->socket.close(ignored);
}

LOCKSTEP_LAZY_DECL void asio_stream::read(std::span<std::byte> into, unique_function<void(result<std::size_t>)> done) {
    LOCKSTEP_ASSERT(!into.empty());
    state_->socket.async_read_some(
        boost::asio::buffer(into.data(), into.size()),
        [s = state_, done = std::move(done)](const error_code& error, std::size_t count) mutable {
            auto tell = [s, then = std::move(done), error, count] {
                if (s->closed) return;
                if (error) then(detail::stream_error(error));
                else then(count);
            };
            if (s->rt != nullptr) s->rt->dispatch(std::move(tell));
            else tell();
        });
}

LOCKSTEP_LAZY_DECL void asio_stream::write(std::vector<shared_bytes> buffers, unique_function<void(error_code)> done) {
    std::vector<boost::asio::const_buffer> parts;
    parts.reserve(buffers.size());
    for (const auto& b : buffers) parts.emplace_back(b.data(), b.size());
    if (state_->rt != nullptr && state_->socket.non_blocking()) {
        const error_code error = detail::write_at_once(state_->socket, parts);
        if (error || parts.empty())
            return state_->rt->post([s = state_, then = std::move(done), error] {
                if (!s->closed) then(detail::stream_error(error));
            });
    }
    // Writes as much as the socket accepts at once. By default, Asio writes at most 64 KiB per call.
    const auto all = [](const error_code& error, std::size_t) {
        return error ? std::size_t(0) : std::numeric_limits<std::size_t>::max();
    };
    boost::asio::async_write(
        state_->socket, parts, all,
        [s = state_, kept = std::move(buffers), done = std::move(done)](const error_code& error, std::size_t) mutable {
            if (s->closed) return;
            kept.clear();
            done(detail::stream_error(error));
        });
}

// --- listening ---

struct asio_streams::listener {
    listener(asio_runtime& r, asio_streams_options o) : rt(r), acceptor(r.context()), pause(r.context()), options(o) {}
    asio_runtime& rt;
    boost::asio::ip::tcp::acceptor acceptor;
    boost::asio::steady_timer pause;
    asio_streams_options options;
    unique_function<void(std::shared_ptr<stream>)> accepted;
    bool stopped = false;
};

LOCKSTEP_DECL asio_streams::asio_streams(asio_runtime& rt, asio_streams_options options)
    : runtime_(rt), options_(options), names_(rt.context()) {}

LOCKSTEP_DECL asio_streams::~asio_streams() {
    *alive_ = false;
    stop_listening();
}

LOCKSTEP_DECL result<> listen_at(boost::asio::ip::tcp::acceptor& acceptor,
                                 const std::vector<boost::asio::ip::tcp::endpoint>& endpoints) {
    using boost::asio::ip::tcp;
    error_code error = boost::asio::error::host_not_found;
    for (const auto& endpoint : endpoints) {
        error_code ignored;
        acceptor.close(ignored);
        acceptor.open(endpoint.protocol(), error);
        if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
        if (!error) acceptor.bind(endpoint, error);
        if (!error) acceptor.listen(tcp::acceptor::max_listen_connections, error);
        // Try the next address only if this one is not local. Skipping a local address whose port is in use would let
        // peers connect to the program that holds the port.
        if (error = network_error(error); error != errc::address_unavailable) break;
    }
    if (error) return error;
    return {};
}

LOCKSTEP_LAZY_DECL result<> asio_streams::listen(const std::string& address,
                                                 unique_function<void(std::shared_ptr<stream>)> accepted) {
    using boost::asio::ip::tcp;
    LOCKSTEP_ASSERT(listener_ == nullptr);
    const auto where = split_address(address);
    if (!where) return where.error();
    auto l = std::make_shared<listener>(runtime_, options_);
    if (const auto endpoint = detail::numeric_endpoint(*where)) {
        LOCKSTEP_TRY(listen_at(l->acceptor, {*endpoint}));
    } else {
        error_code error;
        tcp::resolver resolver(runtime_.context());
        const auto found = resolver.resolve(where->host, std::to_string(where->port), tcp::resolver::passive, error);
        if (error || found.empty()) return error_code(errc::host_not_found);
        LOCKSTEP_TRY(listen_at(l->acceptor, {found.begin(), found.end()}));
    }
    ::fcntl(l->acceptor.native_handle(), F_SETFD, FD_CLOEXEC);
    l->accepted = std::move(accepted);
    listener_ = l;
    accept_next(std::move(l));
    return {};
}

LOCKSTEP_LAZY_DECL void asio_streams::accept_next(std::shared_ptr<listener> l) {
    auto& acceptor = l->acceptor;
    acceptor.async_accept([l = std::move(l)](const error_code& error, boost::asio::ip::tcp::socket socket) mutable {
        if (l->stopped) return;
        if (!error) {
            tune_socket(socket.native_handle(), l->options.unacknowledged_max);
            l->accepted(std::make_shared<stream>(std::move(socket), &l->rt));
            if (!l->stopped) accept_next(std::move(l));
        } else if (error == boost::asio::error::connection_aborted) {
            accept_next(std::move(l));
        } else {
            // The usual cause is too many open files. The connection stays in the kernel's queue, so retrying at once
            // would loop until a file is closed.
            auto& pause = l->pause;
            pause.expires_after(l->options.accept_pause);
            pause.async_wait(timer_handler([l = std::move(l)](const error_code&) mutable {
                if (!l->stopped) accept_next(std::move(l));
            }));
        }
    });
}

LOCKSTEP_DECL void asio_streams::stop_listening() {
    if (!listener_) return;
    const auto l = std::exchange(listener_, nullptr);
    l->stopped = true;
    error_code ignored;
    l->acceptor.close(ignored);
    l->pause.cancel();
}

LOCKSTEP_DECL std::uint16_t asio_streams::listening_port() const {
    error_code error;
    return listener_ ? listener_->acceptor.local_endpoint(error).port() : std::uint16_t(0);
}

// --- connecting ---

struct asio_streams::attempt {
    attempt(asio_runtime& r, std::shared_ptr<bool> a) : rt(r), deadline(r.context()), alive(std::move(a)) {}
    asio_runtime& rt;
    std::uint64_t look_up = 0;  ///< ticket of name_lookups
    boost::asio::steady_timer deadline;
    /// Set once the addresses are resolved. It is owned by its pending operations, and owns this attempt.
    std::weak_ptr<connect_to_any> connecting;
    std::shared_ptr<bool> alive;
    duration unacknowledged_max{};
    unique_function<void(result<std::shared_ptr<stream>>)> connected;  ///< empty once it was called
};

LOCKSTEP_LAZY_DECL void asio_streams::connect(const std::string& address,
                                              unique_function<void(result<std::shared_ptr<stream>>)> connected) {
    using boost::asio::ip::tcp;
    auto a = std::make_shared<attempt>(runtime_, alive_);
    a->unacknowledged_max = options_.unacknowledged_max;
    a->connected = std::move(connected);
    const auto where = split_address(address);
    if (!where || where->port == 0) {
        runtime_.post([a] { finish(a, error_code(errc::address_invalid)); });
        return;
    }
    a->deadline.expires_after(options_.connect_timeout);
    a->deadline.async_wait(timer_handler([this, a](const error_code& error) {
        if (error) return;
        if (*a->alive) names_.cancel(a->look_up);
        finish(a, error_code(errc::timed_out));
    }));
    const auto connect_to = [a, &context = runtime_.context()](std::vector<tcp::endpoint> endpoints) {
        a->connecting = connect_to_any::start(context, std::move(endpoints),
                                              [a](result<tcp::socket> socket) { finish(a, std::move(socket)); });
    };
    if (const auto endpoint = detail::numeric_endpoint(*where)) return connect_to({*endpoint});
    // Another service may listen on one of the addresses. So each attempt starts with a different one.
    const std::size_t turn = turns_[address]++;
    a->look_up = names_.look_up(where->host, [a, turn, port = where->port, connect_to](result<host_addresses> found) {
        if (!found) return finish(a, found.error());
        std::vector<tcp::endpoint> endpoints;
        for (std::size_t i = 0; i < found->size(); ++i)
            endpoints.emplace_back((*found)[(turn + i) % found->size()], port);
        connect_to(std::move(endpoints));
    });
}

LOCKSTEP_DECL void asio_streams::finish(const std::shared_ptr<attempt>& a,
                                        result<boost::asio::ip::tcp::socket> socket) {
    if (!a->connected) return;
    const auto connected = std::exchange(a->connected, nullptr);
    a->deadline.cancel();
    if (const auto connecting = a->connecting.lock()) connecting->cancel();
    if (!*a->alive) return;
    if (!socket) return connected(socket.error());
    tune_socket(socket->native_handle(), a->unacknowledged_max);
    connected(std::make_shared<stream>(std::move(*socket), &a->rt));
}

}  // namespace lockstep
