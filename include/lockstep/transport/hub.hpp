// State shared by all connections of a stream_transport: the node's identity, peers, callbacks and counters.
#pragma once

#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/certificate_checks.hpp>
#include <lockstep/transport/handshake.hpp>
#include <lockstep/transport/options.hpp>
#include <lockstep/transport/recent_problems.hpp>
#include <lockstep/transport/upload_pacer.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::framing {

/// Who is at the other end of a connection that has passed its handshake.
struct link_ends {
    hello peer;
    channel on = channel::control;
    bool is_dialled = false;  ///< by this node
};

/// Whether another process is connected under the id of a peer that greets this node.
enum class rival : std::uint8_t {
    none,
    uncertain,  ///< it may have ended without closing its connections
    alive,
};

/// All connections share ownership of the hub, so it outlives their callbacks. After `stopped` is set, no callback of
/// the transport is called.
template <class Runtime>
struct hub {
    hub(Runtime& rt, stream_transport_options o) : runtime(rt), options(o), pacer(rt) {}

    Runtime& runtime;
    const stream_transport_options options;
    upload_pacer<Runtime> pacer;
    hello self;
    peer_list peers;
    transport_callbacks callbacks;
    transport_counters counters;
    /// Called when a connection has passed its handshake, and when such a connection has broken.
    unique_function<void(const link_ends&)> opened, broke;
    /// Whether a connection to the peer carries frames on this channel.
    unique_function<bool(node_id, channel)> is_served;
    unique_function<rival(const hello&)> rival_of;
    /// Called with the peer that has answered at its listed address.
    unique_function<void(const hello&)> make_way_for;
    unique_function<duration(node_id)> round_trip_to;
    /// The disk of each peer, as `connected` last reported it.
    std::map<node_id, disk_id> disks;
    /// The peers for which a bulk frame was refused, and `drained` is owed.
    std::set<node_id> refused;
    std::set<node_id> resting;  ///< as in `rests_links`
    bool is_certified = false;  ///< as in `checks_certificates`
    told_causes causes;
    bool stopped = false;

    std::size_t queue_bytes_max(node_id to, channel on) const {
        const std::size_t usual = on == channel::bulk ? options.bulk_queue_bytes_max : options.queue_bytes_max;
        return peers.readers.contains(to) ? std::min(usual, options.reader_queue_bytes_max) : usual;
    }
    std::size_t frame_bytes_max(node_id from) const {
        return peers.readers.contains(from) ? options.reader_frame_bytes_max : options.frame_bytes_max;
    }

    void drained(node_id peer) {
        if (!stopped && refused.erase(peer) != 0) callbacks.drained(peer);
    }

    void count_sent(channel on, std::size_t bytes) {
        counters.bytes_sent += bytes;
        if (on == channel::bulk) counters.bulk_bytes_sent += bytes;
    }
    void count_received(channel on, std::size_t bytes) {
        counters.bytes_received += bytes;
        if (on == channel::bulk) counters.bulk_bytes_received += bytes;
    }

    /// Reports a problem, unless the same text was reported recently.
    void problem(std::string text, std::optional<refusal_reason> reason = {}) {
        if (stopped || !told_.admit(text, runtime.now())) return;
        if (reason == refusal_reason::unknown_node && callbacks.unknown_peer) callbacks.unknown_peer(std::move(text));
        else callbacks.problem(std::move(text));
    }

    /// Reports a problem with the certificate of `node`, unless its cause was reported since the node last connected.
    void certificate_problem(node_id node, const std::string& cause, std::string text) {
        if (!stopped && causes.is_news(node, cause)) callbacks.problem(std::move(text));
    }

    void another_cluster(node_id peer) {
        if (!stopped) callbacks.another_cluster(peer);
    }

private:
    lockstep::detail::recent_problems told_{options.problem_interval, options.problems_max};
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
