// Three real nodes whose leader changes only when a test asks for it, and a way to cancel their calls.
#pragma once

#include <tests/cluster/nodes.hpp>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/io_context.hpp>

namespace cluster_test {

/// Only node 1 calls elections, unless the leader is destroyed: the others then elect one at once. As the leader, node 1
/// steps down if it hears no majority for that long.
inline cluster_options led_by_first(nodes& n, std::uint64_t id) {
    cluster_options o = n.options(id);
    o.raft.election_timeout_min = o.raft.election_timeout_max = id == 1 ? 3s : 1h;
    return o;
}

/// Returns the term in which node 1 leads.
inline term start_led_by_first(nodes& n) {
    for (std::uint64_t id = 1; id <= 3; ++id) n.start(led_by_first(n, id));
    for (std::uint64_t id = 1; id <= 3; ++id) lines_of(n[id]);
    return get(n[1].async_lead(use_future));
}

/// Returns the term in which `node` leads.
template <class Machine>
term make_leader(cluster<Machine>& node) {
    get(node.async_transfer_leadership(get(node.async_status(use_future)).id, use_future));
    return get(node.async_lead(use_future));
}

/// A node takes its calls in order. So a call that has not ended when a later one does is waiting.
template <class Machine, class T>
bool is_waiting(cluster<Machine>& node, const std::future<T>& call) {
    get(node.async_status(use_future));
    return call.wait_for(20ms) == std::future_status::timeout;
}

/// Starts `call(token)`, cancels it, and returns its error.
template <class Call>
error_code error_of_cancelled(Call call) {
    asio::io_context context;
    asio::cancellation_signal signal;
    error_code outcome;
    const auto keep = [&outcome](error_code error, auto&&...) { outcome = error; };
    call(asio::bind_cancellation_slot(signal.slot(), asio::bind_executor(context, keep)));
    signal.emit(asio::cancellation_type::total);
    context.run();
    return outcome;
}

}  // namespace cluster_test
