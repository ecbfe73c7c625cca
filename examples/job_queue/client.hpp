// A client of the queue that survives lost messages and dead nodes: docs/simulating_a_service.md explains it.
#pragma once

#include "requests.hpp"

#include <lockstep/steady_timer.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>

namespace jobs {

inline asio::awaitable<void> sleep_for(lockstep::duration time) {
    lockstep::steady_timer timer(co_await asio::this_coro::executor, time);
    co_await timer.async_wait(asio::use_awaitable);
}

/// Throws an error that another attempt would not cure, such as session_expired.
inline bool must_repeat(lockstep::error_code error) {
    using enum lockstep::errc;
    for (const lockstep::errc passing : {outcome_unknown, timed_out, no_leader, would_block, halted})
        if (error == passing) return true;
    if (error) throw boost::system::system_error(error);
    return false;
}

// begin
/// `Service` carries requests to the nodes. It has nodes() and call(), like lockstep::sim::remote.
template <class Service>
class client {
public:
    explicit client(Service& service) : service_(service) {}

    /// Applies the command exactly once. Await one command before you send the next.
    asio::awaitable<queue::answer> apply(queue::command command) {
        const open_request open;
        if (!session_) session_ = co_await insist(open);
        const apply_request request{{*session_, ++last_number_}, command};  // each attempt has this number
        co_return co_await insist(request);
    }

    /// Waits for the next changes, or for two seconds. Call it in a loop.
    asio::awaitable<void> update(backlog& copy) {
        const follow_request next{copy.cursor};  // a cursor means the same on every node
        const lockstep::feed_page<change> page = co_await insist(next);
        if (page.missed) {
            const backlog_request whole;
            copy = co_await insist(whole);
            co_return;
        }
        for (const change& c : page.events) {
            if (c.is_finished) copy.waiting.erase(c.job);
            else copy.waiting.insert(c.job);
        }
        copy.cursor = page.cursor;
    }

private:
    /// Tries one node after the other, and stays with the one that answers.
    template <class Request>
    asio::awaitable<typename Request::reply> insist(Request request) {
        for (;;) {
            const std::size_t tried = current_;
            const auto [error, reply] = co_await service_.call(service_.nodes()[tried], 3s, request);
            if (!must_repeat(error)) co_return reply;
            current_ = (tried + 1) % service_.nodes().size();
            co_await sleep_for(100ms);  // a node that is down may refuse at once
        }
    }

    Service& service_;
    std::size_t current_ = 0;
    std::optional<lockstep::client_id> session_;
    std::uint64_t last_number_ = 0;
};
// end

}  // namespace jobs
