// The code around the queue: clients submit jobs on any node, and the leader's workers carry them out. main.cpp runs it
// on real nodes, and simulate.cpp in the simulator.
#pragma once

#include "queue.hpp"

#include <lockstep/cluster.hpp>
#include <lockstep/steady_timer.hpp>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <chrono>
#include <exception>
#include <functional>
#include <tuple>

namespace jobs {

namespace asio = boost::asio;
using namespace std::chrono_literals;

using node_type = lockstep::cluster<queue>;
inline constexpr auto with_error = asio::as_tuple(asio::use_awaitable);

struct planted_bugs {
    bool retry_without_session = false;
    bool work_without_fence = false;
};

/// Writes a page, unless that page has seen a higher `fence`.
using publisher = std::function<void(const job&, lockstep::term fence)>;

/// Throws an error that another attempt would not cure.
inline bool must_repeat(lockstep::error_code error) {
    if (error == lockstep::errc::outcome_unknown || error == lockstep::errc::timed_out) return true;
    if (error) throw boost::system::system_error(error);
    return false;
}

inline asio::awaitable<void> sleep_for(lockstep::duration time) {
    lockstep::steady_timer timer(co_await asio::this_coro::executor, time);
    co_await timer.async_wait(asio::use_awaitable);
}

// --- clients ---------------------------------------------------------------------------------------------------------

inline asio::awaitable<lockstep::client_id> open_session(node_type& node) {
    for (;;) {
        const auto [error, client] = co_await node.async_open_session(with_error);
        if (!must_repeat(error)) co_return client;
    }
}

/// Adds the job once, however often a client repeats `request`.
inline asio::awaitable<queue::answer> add_job(node_type& node, lockstep::request_id request, queue::command c,
                                              planted_bugs bugs) {
    for (;;) {
        auto attempt = bugs.retry_without_session ? node.async_apply(c, with_error)
                                                  : node.async_apply_once(request, c, with_error);
        const auto [error, id] = co_await std::move(attempt);
        if (!must_repeat(error)) co_return id;
    }
}

// --- workers ---------------------------------------------------------------------------------------------------------

/// A job stays in the queue until it is finished. So the next leader may publish it again, which does no harm.
inline asio::awaitable<void> work(node_type& node, unsigned worker, lockstep::term mine, publisher publish,
                                  planted_bugs bugs) {
    const auto next_job = [worker](const queue& q) { return q.next_for(worker); };
    const auto has_job = [worker](const queue& q) { return q.next_for(worker).has_value(); };
    for (;;) {
        co_await node.async_wait(has_job, asio::use_awaitable);
        const std::optional<job> next = co_await node.async_read_local(next_job, asio::use_awaitable);
        if (!next) continue;
        co_await sleep_for(200ms);  // stands for the rendering of the page. Another node may lead afterwards
        publish(*next, bugs.work_without_fence ? lockstep::term() : mine);

        const queue::command done = finish{next->id};
        lockstep::error_code error;
        do {
            std::tie(error, std::ignore) = co_await node.async_apply(done, lockstep::in_term(mine), with_error);
            if (error == lockstep::errc::not_leader) co_return;
        } while (must_repeat(error));
    }
}

/// Does one worker's jobs whenever this node leads.
inline asio::awaitable<void> work_as_leader(node_type& node, unsigned worker, publisher publish, planted_bugs bugs) {
    for (;;) {
        const lockstep::term mine = co_await node.async_lead(asio::use_awaitable);
        co_await work(node, worker, mine, publish, bugs);
    }
}

/// Unlike asio::detached, it lets an exception end the program.
inline void rethrow(const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
}

inline void start_workers(node_type& node, const publisher& publish, planted_bugs bugs) {
    for (unsigned worker = 0; worker < queue::workers; ++worker)
        asio::co_spawn(node.get_executor(), work_as_leader(node, worker, publish, bugs), &rethrow);
}

}  // namespace jobs
