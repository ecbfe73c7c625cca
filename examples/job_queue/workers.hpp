// The leader's workers, which carry the jobs out. main.cpp runs them on real nodes, and simulate.cpp in the simulator.
#pragma once

#include "client.hpp"

#include <boost/asio/co_spawn.hpp>

#include <exception>
#include <functional>
#include <optional>

namespace jobs {

/// Writes a page, unless that page has seen a higher `fence`.
using publisher = std::function<void(const job&, lockstep::term fence)>;

/// A job stays in the queue until it is finished. So the next leader may publish it again, which does no harm.
inline asio::awaitable<void> work(node_type& node, unsigned worker, lockstep::term mine, publisher publish) {
    const auto next_job = [worker](const queue& q) { return q.next_for(worker); };
    const auto has_job = [worker](const queue& q) { return q.next_for(worker).has_value(); };
    for (;;) {
        co_await node.async_wait(has_job, asio::use_awaitable);
        const std::optional<job> next = co_await node.async_read_local(next_job, asio::use_awaitable);
        if (!next) continue;
        co_await sleep_for(200ms);  // stands for the rendering of the page. Another node may lead afterwards
        publish(*next, mine);

        const queue::command done = finish{next->id};
        for (;;) {
            const auto [error, id] = co_await node.async_apply(done, lockstep::in_term(mine), with_error);
            if (error == lockstep::errc::not_leader) co_return;
            // A new cluster refuses in_term with newer_format, until each member has told the leader its version.
            if (error != lockstep::errc::newer_format && !must_repeat(error)) break;
            co_await sleep_for(100ms);
        }
    }
}

/// Does one worker's jobs whenever this node leads.
inline asio::awaitable<void> work_as_leader(node_type& node, unsigned worker, publisher publish) {
    for (;;) {
        const lockstep::term mine = co_await node.async_lead(asio::use_awaitable);
        co_await work(node, worker, mine, publish);
    }
}

/// Unlike asio::detached, it lets an exception end the program.
inline void rethrow(const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
}

inline void start_workers(node_type& node, const publisher& publish) {
    for (unsigned worker = 0; worker < queue::workers; ++worker)
        asio::co_spawn(node.get_executor(), work_as_leader(node, worker, publish), &rethrow);
}

}  // namespace jobs
