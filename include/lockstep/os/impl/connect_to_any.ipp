#pragma once

#include <lockstep/os/connect_to_any.hpp>

#include <boost/asio/error.hpp>

#include <utility>

namespace lockstep {

LOCKSTEP_LAZY_DECL std::shared_ptr<connect_to_any>
connect_to_any::start(boost::asio::io_context& context, std::vector<boost::asio::ip::tcp::endpoint> endpoints,
                      unique_function<void(result<socket>)> done) {
    LOCKSTEP_ASSERT(!endpoints.empty());
    const std::shared_ptr<connect_to_any> made(new connect_to_any(context, std::move(endpoints), std::move(done)));
    made->try_next();
    return made;
}

LOCKSTEP_DECL void connect_to_any::cancel() {
    done_ = nullptr;
    next_.cancel();
    sockets_.clear();
}

LOCKSTEP_LAZY_DECL void connect_to_any::try_next() {
    if (!done_ || sockets_.size() == endpoints_.size()) return;
    const auto& endpoint = endpoints_[sockets_.size()];
    socket& next = sockets_.emplace_back(next_.get_executor());
    next.async_connect(endpoint, [self = shared_from_this(), &next](const error_code& error) {
        if (self->done_) self->tried(next, error ? network_error(error) : check_connected(next));
    });
    next_.expires_after(head_start);
    next_.async_wait(timer_handler([self = shared_from_this()](const error_code& cancelled) {
        if (!cancelled) self->try_next();
    }));
}

LOCKSTEP_LAZY_DECL void connect_to_any::tried(socket& tried, error_code error) {
    if (error) {
        // Report "address unavailable" only if nothing else failed: without IPv6, all IPv6 addresses fail like this.
        if (!error_ || error_ == errc::address_unavailable) error_ = error;
        if (++failed_ != endpoints_.size()) return try_next();
    }
    const auto done = std::exchange(done_, nullptr);
    result<socket> connected = error ? result<socket>(error_) : result<socket>(std::move(tried));
    cancel();
    done(std::move(connected));
}

LOCKSTEP_DECL error_code check_connected(const boost::asio::ip::tcp::socket& socket) {
    error_code local_error, remote_error;
    const auto local = socket.local_endpoint(local_error);
    const auto remote = socket.remote_endpoint(remote_error);
    if (local_error || remote_error) return errc::connection_lost;
    return local == remote ? error_code(errc::connection_refused) : error_code();
}

LOCKSTEP_DECL error_code network_error(const error_code& error) {
    namespace net = boost::asio::error;
    if (!error || error.category() == lockstep_category()) return error;
    if (error == net::eof) return errc::end_of_stream;
    if (error == net::operation_aborted || error == net::bad_descriptor) return errc::cancelled;
    if (error == net::connection_refused) return errc::connection_refused;
    if (error == net::timed_out) return errc::timed_out;
    if (error == net::address_in_use) return errc::address_in_use;
    if (error == net::access_denied || error == net::no_permission) return errc::permission_denied;
    if (error == net::no_descriptors || error == boost::system::errc::too_many_files_open_in_system)
        return errc::too_many_open_files;
    if (error == net::connection_reset || error == net::broken_pipe || error == net::connection_aborted ||
        error == net::host_unreachable || error == net::network_unreachable || error == net::network_down ||
        error == net::not_connected || error == net::network_reset)
        return errc::connection_lost;
    if (error.category() == net::get_netdb_category() || error.category() == net::get_addrinfo_category())
        return errc::host_not_found;
    if (error == boost::system::errc::address_not_available || error == net::address_family_not_supported)
        return errc::address_unavailable;
    if (error == net::invalid_argument) return errc::address_invalid;
    return error;  // keeps its text
}

}  // namespace lockstep
