// State shared by all connections of a stream_transport: the node's identity, peers, callbacks and counters.
#pragma once

#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/options.hpp>

#include <map>
#include <string>
#include <utility>

namespace lockstep::framing {

/// All connections share ownership of the hub, so it outlives their callbacks. After `stopped` is set, no callback of
/// the transport is called.
template <class Runtime>
struct hub {
    hub(Runtime& rt, stream_transport_options o) : runtime(rt), options(o) {}

    Runtime& runtime;
    const stream_transport_options options;
    hello self;
    peer_list peers;
    transport_callbacks callbacks;
    transport_counters counters;
    /// Called when a peer has connected to this node, so the peer can be dialled now.
    unique_function<void(node_id)> reachable;
    /// Called when the control connection to a peer is up, so the bulk connection can be dialled.
    unique_function<void(node_id)> control_up;
    bool stopped = false;

    void count_sent(channel on, std::size_t bytes) {
        counters.bytes_sent += bytes;
        if (on == channel::bulk) counters.bulk_bytes_sent += bytes;
    }
    void count_received(channel on, std::size_t bytes) {
        counters.bytes_received += bytes;
        if (on == channel::bulk) counters.bulk_bytes_received += bytes;
    }

    /// Reports a problem, unless the same text was reported recently.
    void problem(std::string text) {
        if (stopped) return;
        const time_point now = runtime.now();
        std::erase_if(told_, [&](const auto& reported) { return reported.second + options.problem_interval <= now; });
        if (told_.contains(text) || told_.size() >= options.problems_max) return;
        told_.emplace(text, now);
        callbacks.problem(std::move(text));
    }

    void another_cluster(node_id peer) {
        if (!stopped) callbacks.another_cluster(peer);
    }

private:
    std::map<std::string, time_point> told_;
};

/// A reusable timer. Setting or stopping it cancels the previous callback. Stops on destruction.
template <class Runtime>
class timer {
public:
    explicit timer(Runtime& rt) : runtime_(rt) {}
    ~timer() { stop(); }
    timer(const timer&) = delete;
    timer& operator=(const timer&) = delete;

    template <class F>
    void set(time_point at, F f) {
        stop();
        id_ = runtime_.schedule(at, [this, f = std::move(f)]() mutable {
            id_ = 0;
            f();
        });
    }
    void stop() {
        if (id_ != 0) runtime_.cancel(std::exchange(id_, 0));
    }

private:
    Runtime& runtime_;
    timer_id id_ = 0;
};

}  // namespace lockstep::framing
