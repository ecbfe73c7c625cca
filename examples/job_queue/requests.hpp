// What a client can ask of a node. Each request is a plain value, and its operator() is the node's handler.
#pragma once

#include "queue.hpp"

#include <lockstep/cluster.hpp>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>

#include <chrono>
#include <cstdint>
#include <set>

namespace jobs {

namespace asio = boost::asio;
using namespace std::chrono_literals;

using node_type = lockstep::cluster<queue>;
inline constexpr auto with_error = asio::as_tuple(asio::use_awaitable);

/// Shorter than the client's limit, so that a node does not go on working for a client that has left.
inline constexpr lockstep::within node_limit{2s};

/// A client's copy of the ids of the waiting jobs.
struct backlog {
    std::set<std::uint64_t> waiting;
    std::uint64_t cursor = 0;
};

struct open_request {
    using reply = lockstep::client_id;
    asio::awaitable<reply> operator()(node_type& node) const {
        return node.async_open_session(node_limit, asio::use_awaitable);
    }
};

// begin
struct apply_request {
    using reply = queue::answer;
    lockstep::request_id id;
    queue::command command;
    asio::awaitable<reply> operator()(node_type& node) const {
        return node.async_apply_once(id, command, node_limit, asio::use_awaitable);
    }
};

struct follow_request {
    using reply = lockstep::feed_page<change>;
    std::uint64_t cursor = 0;
    asio::awaitable<reply> operator()(node_type& node) const {
        const auto [error, page] = co_await lockstep::async_follow(node, &queue::changes, cursor, node_limit,
                                                                   lockstep::needs_leader, with_error);
        if (error && error != lockstep::errc::timed_out) throw boost::system::system_error(error);
        co_return page;  // empty after timed_out, which only means that the feed is quiet
    }
};
// end

/// One read takes the jobs and the cursor, so no change falls between them.
struct backlog_request {
    using reply = backlog;
    asio::awaitable<reply> operator()(node_type& node) const {
        const auto whole = [](const queue& q) {
            backlog copy{{}, q.changes.cursor()};
            for (const job& j : q.waiting) copy.waiting.insert(j.id);
            return copy;
        };
        return node.async_read(whole, node_limit, asio::use_awaitable);
    }
};

}  // namespace jobs
