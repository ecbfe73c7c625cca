#pragma once

#include <lockstep/os/connect_to_any.hpp>
#include <lockstep/os/name_lookups.hpp>
#include <lockstep/os/signal_free_thread.hpp>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <system_error>
#include <utility>

namespace lockstep {

LOCKSTEP_DECL result<host_addresses> resolve_host(const std::string& host) {
    boost::asio::io_context own;
    error_code error;
    host_addresses found;
    for (const auto& entry : boost::asio::ip::tcp::resolver(own).resolve(host, "", error))
        found.push_back(entry.endpoint().address());
    if (found.empty()) return error ? network_error(error) : error_code(errc::host_not_found);
    return found;
}

/// Belongs to the event loop.
struct name_lookups::state {
    struct caller {
        std::string host;
        handler done;
    };
    std::map<std::uint64_t, caller> callers;  ///< by ticket
    std::uint64_t last_ticket = 0;
    std::set<std::string> pending;  ///< names whose results are not delivered yet
    std::map<std::string, host_addresses> unclaimed;
};

/// The threads' way to the event loop.
struct name_lookups::mailbox {
    std::mutex mutex;
    boost::asio::io_context* loop = nullptr;  ///< guarded by `mutex`; null once nobody waits for results
};

LOCKSTEP_DECL name_lookups::name_lookups(boost::asio::io_context& loop, resolver resolve)
    : loop_(loop), resolve_(std::move(resolve)), state_(std::make_shared<state>()),
      mailbox_(std::make_shared<mailbox>()) {
    mailbox_->loop = &loop;
}

LOCKSTEP_DECL name_lookups::~name_lookups() {
    const std::lock_guard<std::mutex> hold(mailbox_->mutex);
    mailbox_->loop = nullptr;
}

LOCKSTEP_LAZY_DECL std::uint64_t name_lookups::look_up(const std::string& host, handler done) {
    const std::uint64_t ticket = ++state_->last_ticket;
    state_->callers.try_emplace(ticket, state::caller{host, std::move(done)});
    if (!state_->pending.insert(host).second) return ticket;
    result<host_addresses> found = error_code(errc::would_block);
    if (const auto kept = state_->unclaimed.extract(host)) found = std::move(kept.mapped());
    else if (state_->pending.size() <= threads_max && start_thread(host)) return ticket;
    boost::asio::post(loop_, [to = std::weak_ptr(state_), host, found] { deliver(to, host, found); });
    return ticket;
}

LOCKSTEP_DECL void name_lookups::cancel(std::uint64_t ticket) { state_->callers.erase(ticket); }

LOCKSTEP_LAZY_DECL bool name_lookups::start_thread(const std::string& host) {
    auto work = [resolve = resolve_, box = mailbox_, to = std::weak_ptr(state_), host] {
        const result<host_addresses> found = resolve(host);
        const std::lock_guard<std::mutex> hold(box->mutex);
        if (box->loop) boost::asio::post(*box->loop, [to, host, found] { deliver(to, host, found); });
    };
    try {
        detail::signal_free_thread(std::move(work)).detach();
        return true;
    } catch (const std::system_error&) {
        return false;
    }
}

LOCKSTEP_DECL void name_lookups::deliver(const std::weak_ptr<state>& to, const std::string& host,
                                         const result<host_addresses>& found) {
    std::vector<std::uint64_t> tickets;
    if (const auto s = to.lock()) {
        s->pending.erase(host);
        for (const auto& [ticket, waits] : s->callers)
            if (waits.host == host) tickets.push_back(ticket);
        if (tickets.empty() && found && s->unclaimed.size() < threads_max) s->unclaimed.try_emplace(host, *found);
    }
    // A callback may cancel others, or destroy the name_lookups.
    for (const std::uint64_t ticket : tickets) {
        if (to.expired()) return;
        const auto waiting = to.lock()->callers.extract(ticket);
        if (waiting) waiting.mapped().done(found);
    }
}

}  // namespace lockstep
