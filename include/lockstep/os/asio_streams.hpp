// The `byte_streams` of a real node: unencrypted TCP with Boost.Asio. Addresses are "host:port" or "[v6]:port".
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/concepts/byte_streams.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/os/connect_to_any.hpp>
#include <lockstep/os/name_lookups.hpp>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

struct host_and_port {
    std::string host;  ///< for IPv6, without the brackets
    std::uint16_t port = 0;
};

/// Splits "host:port", "1.2.3.4:port" or "[v6]:port". Fails with address_invalid.
LOCKSTEP_DECL result<host_and_port> split_address(std::string_view address);

/// Sets socket options: send small frames at once, detect dead peers, and close the socket in child processes. Errors
/// are ignored, because correctness does not depend on these options.
LOCKSTEP_DECL void tune_socket(int socket, duration unacknowledged_max) noexcept;

/// Listens on the first endpoint that belongs to this machine. Errors: address_in_use, address_unavailable,
/// host_not_found (no endpoints), permission_denied, too_many_open_files, other.
LOCKSTEP_DECL result<> listen_at(boost::asio::ip::tcp::acceptor& acceptor,
                                 const std::vector<boost::asio::ip::tcp::endpoint>& endpoints);

/// A TCP connection. After close() or destruction, its callbacks are dropped without being called.
class asio_stream {
public:
    /// Takes ownership of a connected socket. If that belongs to the context() of a runtime, passing `rt` saves system
    /// calls.
    LOCKSTEP_DECL explicit asio_stream(boost::asio::ip::tcp::socket socket, asio_runtime* rt = nullptr);
    LOCKSTEP_DECL ~asio_stream();
    asio_stream(const asio_stream&) = delete;
    asio_stream& operator=(const asio_stream&) = delete;

    /// Precondition: `into` is not empty, and stays valid until `done` or close().
    LOCKSTEP_LAZY_DECL void read(std::span<std::byte> into, unique_function<void(result<std::size_t>)> done);
    LOCKSTEP_LAZY_DECL void write(std::vector<shared_bytes> buffers, unique_function<void(error_code)> done);
    LOCKSTEP_DECL void close();

private:
    /// Lives until the last operation on the socket has ended, which may be after the stream is destroyed.
    struct state {
        state(boost::asio::ip::tcp::socket s, asio_runtime* r) : socket(std::move(s)), rt(r) {}
        boost::asio::ip::tcp::socket socket;
        asio_runtime* rt;  ///< may be null
        bool closed = false;
    };
    std::shared_ptr<state> state_;
};

struct asio_streams_options {
    duration connect_timeout = std::chrono::seconds(3);
    /// Delay after a failed accept, for example when there are too many open files.
    duration accept_pause = std::chrono::milliseconds(100);
    duration unacknowledged_max = std::chrono::seconds(20);  ///< value of TCP_USER_TIMEOUT
};

/// Models `byte_streams` (docs/concepts/byte_streams.md). The runtime must outlive this object. The destructor drops
/// pending callbacks, but existing streams stay usable.
class asio_streams {
public:
    using stream = asio_stream;

    LOCKSTEP_DECL explicit asio_streams(asio_runtime& rt, asio_streams_options options = {});
    LOCKSTEP_DECL ~asio_streams();
    asio_streams(const asio_streams&) = delete;
    asio_streams& operator=(const asio_streams&) = delete;

    /// Resolves host names before it returns. Port 0 selects a free port. Errors: address_invalid, address_unavailable,
    /// host_not_found, address_in_use, permission_denied, too_many_open_files, other.
    LOCKSTEP_LAZY_DECL result<> listen(const std::string& address,
                                       unique_function<void(std::shared_ptr<stream>)> accepted);
    LOCKSTEP_DECL void stop_listening();
    /// The port that is listened on; 0 if none.
    LOCKSTEP_DECL std::uint16_t listening_port() const;
    /// Whether the address has the form of one that connect() can reach. Resolves nothing.
    static bool can_dial(std::string_view address) {
        const auto parts = split_address(address);
        return parts && parts->port != 0 && parts->host.find_first_not_of("0.:") != std::string::npos;
    }
    /// Resolves host names at each call, and tries all addresses. Errors: address_invalid, address_unavailable,
    /// host_not_found, connection_refused, connection_lost, timed_out, too_many_open_files, would_block, other.
    LOCKSTEP_LAZY_DECL void connect(const std::string& address,
                                    unique_function<void(result<std::shared_ptr<stream>>)> connected);

private:
    struct listener;
    struct attempt;
    LOCKSTEP_LAZY_DECL static void accept_next(std::shared_ptr<listener> l);
    LOCKSTEP_DECL static void finish(const std::shared_ptr<attempt>& a, result<boost::asio::ip::tcp::socket> socket);

    asio_runtime& runtime_;
    asio_streams_options options_;
    std::shared_ptr<listener> listener_;
    name_lookups names_;
    std::map<std::string, std::size_t> turns_;  ///< number of connect() calls per address
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

static_assert(byte_streams<asio_streams>, "see docs/concepts/byte_streams.md");

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/asio_streams.ipp>
#endif
