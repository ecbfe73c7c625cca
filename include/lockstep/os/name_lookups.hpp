// Finds the addresses of host names. getaddrinfo() can block for minutes, and cannot be cancelled. So each name gets a
// thread of its own, for which nothing waits.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace lockstep {

using host_addresses = std::vector<boost::asio::ip::address>;

/// Asks the system's resolver. Blocking. The result is not empty. Errors: host_not_found, and those of the system.
LOCKSTEP_DECL result<host_addresses> resolve_host(const std::string& host);

/// Use it on the event loop, which must outlive it. The destructor drops the callbacks, and does not wait.
class name_lookups {
public:
    /// One for each peer of the largest cluster, and as many for names that are no longer in use.
    static constexpr std::size_t threads_max = 128;
    /// Runs in several threads at once, and may outlive this object.
    using resolver = std::function<result<host_addresses>(const std::string& host)>;
    using handler = unique_function<void(result<host_addresses>)>;

    LOCKSTEP_DECL explicit name_lookups(boost::asio::io_context& loop, resolver resolve = resolve_host);
    LOCKSTEP_DECL ~name_lookups();
    name_lookups(const name_lookups&) = delete;
    name_lookups& operator=(const name_lookups&) = delete;

    /// Calls `done` once, never inside this call. Calls for the same name share a running look-up. Addresses that came
    /// after all callers had given up go to the next one. Fails with would_block if there is no thread for the name.
    /// Returns a ticket for cancel(), which is not 0.
    LOCKSTEP_LAZY_DECL std::uint64_t look_up(const std::string& host, handler done);
    /// Drops the callback. The look-up goes on.
    LOCKSTEP_DECL void cancel(std::uint64_t ticket);

private:
    struct state;
    struct mailbox;
    LOCKSTEP_LAZY_DECL bool start_thread(const std::string& host);
    LOCKSTEP_DECL static void deliver(const std::weak_ptr<state>& to, const std::string& host,
                                      const result<host_addresses>& found);

    boost::asio::io_context& loop_;
    resolver resolve_;
    std::shared_ptr<state> state_;
    std::shared_ptr<mailbox> mailbox_;
};

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/name_lookups.ipp>
#endif
