// Connects to a host that has several addresses, and uses the first one that answers.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <list>
#include <memory>
#include <vector>

namespace lockstep {

/// Asio instantiates a whole operation for each type of handler, so the timers of the streams share this one.
using timer_handler = unique_function<void(const error_code&)>;

/// Tries the next address when one has failed or has not answered within `head_start`. Earlier attempts continue. So an
/// address that never answers costs little time, and one that answers slowly is still reached.
class connect_to_any : public std::enable_shared_from_this<connect_to_any> {
public:
    static constexpr duration head_start = std::chrono::milliseconds(250);
    using socket = boost::asio::ip::tcp::socket;

    /// Calls `done` once, never inside start(), with a connection or an error. There is no timeout: use cancel().
    /// Precondition: `endpoints` is not empty.
    LOCKSTEP_LAZY_DECL static std::shared_ptr<connect_to_any>
    start(boost::asio::io_context& context, std::vector<boost::asio::ip::tcp::endpoint> endpoints,
          unique_function<void(result<socket>)> done);
    /// Stops all attempts. `done` is not called.
    LOCKSTEP_DECL void cancel();

private:
    connect_to_any(boost::asio::io_context& context, std::vector<boost::asio::ip::tcp::endpoint> endpoints,
                   unique_function<void(result<socket>)> done)
        : next_(context), endpoints_(std::move(endpoints)), done_(std::move(done)) {}
    LOCKSTEP_LAZY_DECL void try_next();
    LOCKSTEP_LAZY_DECL void tried(socket& tried, error_code error);

    boost::asio::steady_timer next_;
    std::vector<boost::asio::ip::tcp::endpoint> endpoints_;
    std::list<socket> sockets_;  ///< one per address tried so far
    std::size_t failed_ = 0;
    error_code error_;
    unique_function<void(result<socket>)> done_;  ///< empty once called or cancelled
};

/// Checks that a new connection is usable. Connecting to an unused port of the ephemeral range can connect a socket to
/// itself (TCP simultaneous open). That would block the port for the node that should listen there. Errors:
/// connection_refused (connected to itself), connection_lost (already closed).
LOCKSTEP_DECL error_code check_connected(const boost::asio::ip::tcp::socket& socket);

/// Converts a network error to `errc`.
LOCKSTEP_DECL error_code network_error(const error_code& error);

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/connect_to_any.ipp>
#endif
