// A message-level model of `transport`. Each frame can be lost, duplicated, reordered or blocked by a partition. The
// bulk and control channels have separate odds. This model is harsher and cheaper than simulated connections. A run's
// seed chooses between it and stream_transport.
//
// The channel `urgent` has the connection and the odds of `control`, and a queue of its own. On a slow link
// (links.hpp) the frames of each channel travel in packets, and keep their order.
//
// It admits peers by the shipped rules (transport/admission.hpp), with the key of the machine's sim_streams. Join
// requests travel on those streams, through the shipped transport. A node's id must be that of its machine.
#pragma once

#include <sim/computer/sim_runtime.hpp>
#include <sim/network/sim_network.hpp>
#include <sim/trace/messages.hpp>

#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/admission.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

struct message_options {
    std::uint64_t lost_one_in = 50;  ///< 0: never
    std::uint64_t repeated_one_in = 50;
    std::uint64_t broken_one_in = 2000;  ///< odds that sending a frame breaks the connection
    std::size_t queue_bytes_max = std::size_t{96} << 20;
    std::uint64_t bulk_lost_one_in = 50;
    std::uint64_t bulk_repeated_one_in = 50;
    std::uint64_t bulk_broken_one_in = 500;
    std::size_t bulk_queue_bytes_max = std::size_t{8} << 20;
    /// Bandwidth of the bulk channel from one node to another, unless the link is slow. Other channels have none.
    std::uint64_t bulk_bytes_per_second = std::uint64_t{32} << 20;
    duration dial_every = std::chrono::milliseconds(25);
    bool in_order = false;  ///< no frame overtakes an earlier one of its channel
};

struct message_counts {
    std::uint64_t lost = 0;
    std::uint64_t repeated = 0;
    std::uint64_t reordered = 0;  ///< frames that overtook an earlier one
    std::uint64_t broken = 0;
};

class sim_transport;

/// All transports of a world, by the address on which they listen. Lifetime: outlives them.
class message_network {
public:
    message_network(world& w, links& l, message_options options = {})
        : world_(w), links_(l), options_(options), random_(w.fork("messages")) {}

    void calm() {
        options_.lost_one_in = options_.repeated_one_in = options_.broken_one_in = 0;
        options_.bulk_lost_one_in = options_.bulk_repeated_one_in = options_.bulk_broken_one_in = 0;
    }
    message_options& options() noexcept { return options_; }
    const message_counts& counts() const noexcept { return counts_; }
    /// Breaks the bulk channel from one node to another. Returns false if it is not connected.
    LOCKSTEP_DECL bool break_bulk(node_id from, node_id to);

private:
    friend class sim_transport;
    world& world_;
    links& links_;
    message_options options_;
    random_generator random_;
    message_counts counts_;
    std::map<std::string, sim_transport*> listening_;
};

class sim_transport {
public:
    /// Without streams it has no key, and carries no joins.
    sim_transport(message_network& n, life who) : network_(n), who_(std::move(who)) {}
    sim_transport(sim_runtime& rt, sim_streams& streams)
        : network_(*streams.messages()), who_(streams.who()), runtime_(&rt), streams_(&streams) {}
    ~sim_transport() { stop(); }
    sim_transport(const sim_transport&) = delete;
    sim_transport& operator=(const sim_transport&) = delete;

    LOCKSTEP_DECL result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                                 transport_callbacks callbacks);
    LOCKSTEP_DECL void set_peers(peer_list list);
    LOCKSTEP_DECL void ask_to_join(const std::string& address, key_hash inviter, shared_bytes request,
                                   unique_function<void(result<shared_bytes>)> answered);
    void set_cluster(cluster_id cluster) { self_.cluster = cluster; }
    LOCKSTEP_DECL bool send(node_id to, channel on, shared_bytes frame);
    std::size_t queued_bytes(node_id to, channel on) const {
        const auto p = peers_.find(to);
        return p == peers_.end() ? 0 : p->second.lane_of(on).under_way;
    }
    bool is_connected(node_id to, channel on) const {
        const auto p = peers_.find(to);
        if (p == peers_.end()) return false;
        const way& w = p->second.way_of(on);
        return w.there && w.introduced < network_.world_.now();
    }
    /// 0 on a link that is not slow.
    duration round_trip(node_id to) const {
        return is_connected(to, channel::control) ? network_.links_.round_trip(who_->node, to) : duration::zero();
    }
    time_point arriving_at(node_id from, channel on) const {
        const auto at = arriving_.find({from, on});
        return at == arriving_.end() ? time_point{} : at->second;
    }
    std::string why_unconnected(node_id to) const {
        if (is_connected(to, channel::control)) return {};
        return is_open(to) ? "it does not answer" : "the link is cut";
    }
    transport_counters counters() const { return counters_; }
    LOCKSTEP_DECL void stop();

private:
    friend class message_network;
    struct way {
        life there;                  ///< the incarnation at the other end; null if not connected
        std::weak_ptr<int> session;  ///< expires when the peer stops, or no longer admits this node
        public_key key;              ///< that the other end has proven; empty in clear
        std::uint8_t log_format = 0;
        time_point introduced{};  ///< when both ends have received each other's hello
        bool wanted = false;      ///< bulk only: send() has been called
        bool refused = false;     ///< bulk only: a send was refused, so a `drained` callback is due
        time_point busy_until{};
        bool is_gone() const { return !there->alive || session.expired(); }
    };
    /// A frame, and the end of the connection that it is for.
    struct parcel {
        shared_bytes frame;
        std::uint64_t sent = 0;  ///< its record in the trace
        life there;
        std::weak_ptr<int> session;
        std::string address;
    };
    /// The frames of one channel to one peer.
    struct lane {
        std::size_t under_way = 0;  ///< includes `waiting`
        time_point last_arrival{};
        std::deque<parcel> waiting;   ///< on a slow link: frames that have not left completely
        std::size_t first_sent = 0;   ///< bytes of the first of them that have left
        bool waits_for_room = false;  ///< an event is scheduled that sends the next packet
    };
    struct peer {
        std::string address;  ///< empty if the peer is not dialled, or no longer listed
        way control;
        way bulk;
        std::array<lane, 3> lanes;
        lane& lane_of(channel on) { return lanes[static_cast<std::size_t>(on)]; }
        const lane& lane_of(channel on) const { return lanes[static_cast<std::size_t>(on)]; }
        way& way_of(channel on) { return on == channel::bulk ? bulk : control; }
        const way& way_of(channel on) const { return on == channel::bulk ? bulk : control; }
    };
    /// A peer that has dialled this node, and was admitted.
    struct guest {
        hello said;
        public_key key;
        std::shared_ptr<int> session;
    };
    struct join_line;
    struct odds {
        std::uint64_t lost_one_in, repeated_one_in, broken_one_in;
        std::size_t queue_bytes_max;
    };

    LOCKSTEP_DECL void dial();
    LOCKSTEP_DECL void dial_bulk(node_id to, peer& p, bool open);
    LOCKSTEP_DECL void connect(node_id to, peer& p);
    LOCKSTEP_DECL bool is_welcome(node_id to, sim_transport& other);
    LOCKSTEP_DECL std::weak_ptr<int> admit(const hello& said, const public_key& key);
    LOCKSTEP_DECL join_line& joins();
    public_key key() const { return streams_ ? streams_->key() : public_key{}; }
    /// The key that this node proves on the connections that it dials.
    public_key shown_key() const { return list_.keyed ? key() : public_key{}; }
    bool is_open(node_id to) const {
        return network_.links_.open(who_->node, to) && network_.links_.open(to, who_->node);
    }
    LOCKSTEP_DECL void disconnect(node_id to, peer& p);
    LOCKSTEP_DECL void end_bulk(node_id to, peer& p);
    LOCKSTEP_DECL void tell_interrupted(node_id peer_id);
    LOCKSTEP_DECL void tell_problem(const std::string& text);
    LOCKSTEP_DECL odds odds_of(channel on) const;
    LOCKSTEP_DECL std::optional<duration> travel_time(node_id to, channel on, std::size_t bytes);
    LOCKSTEP_DECL duration arrange(lane& l, duration delay);
    LOCKSTEP_DECL void carry(node_id to, channel on, shared_bytes frame, std::uint64_t sent);
    LOCKSTEP_DECL void send_packets(node_id to, channel on);
    LOCKSTEP_DECL void send_packet(node_id to, channel on);
    LOCKSTEP_DECL void deliver_part(time_point at, node_id to, channel on, const parcel& begun);
    LOCKSTEP_DECL void deliver_after(duration delay, node_id to, channel on, parcel what);
    LOCKSTEP_DECL void left(node_id to, channel on, std::size_t bytes);
    LOCKSTEP_DECL void tell_drained(node_id to, peer& p);
    /// Whether the last hello reported for peer `who` carried this disk id.
    bool knows(node_id who, disk_id disk) const {
        const auto told = introduced_.find(who);
        return told != introduced_.end() && told->second == disk;
    }
    LOCKSTEP_DECL void receive(node_id from, channel on, const shared_bytes& frame, std::uint64_t sent);
    /// Runs `f` on this node's event loop, unless the transport has stopped. Callbacks keep their order: a disconnect
    /// reported after the following reconnect would make the node consider its peer gone.
    template <class F>
    void call(F f) {
        told_at_ = std::max(told_at_, network_.world_.now() + network_.links_.jitter());
        network_.world_.schedule(told_at_, trace_kind::message, who_, 0,
                                 [session = std::weak_ptr(session_), f = std::move(f)] {
                                     if (session.lock()) f();
                                 });
    }

    message_network& network_;
    life who_;
    sim_runtime* runtime_ = nullptr;
    sim_streams* streams_ = nullptr;
    hello self_;
    std::string address_;
    peer_list list_;
    bool list_set_ = false;          ///< set_peers() was called, so start() ignores its peers
    std::map<node_id, peer> peers_;  ///< keeps former peers, whose frames may still be on their way
    std::map<node_id, guest> guests_;
    std::shared_ptr<join_line> joins_;                            ///< made on first use
    std::map<node_id, disk_id> introduced_;                       ///< the disk id in each peer's last reported hello
    std::map<std::pair<node_id, channel>, time_point> arriving_;  ///< by this node's clock
    std::shared_ptr<transport_callbacks> callbacks_;
    std::shared_ptr<int> session_;  ///< exists from start() to stop()
    transport_counters counters_;
    std::set<std::string> problems_;  ///< problems already reported
    time_point told_at_{};            ///< due time of the last scheduled callback
};

static_assert(carries_joins<sim_transport> && measures_links<sim_transport>);

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/computer/impl/sim_transport.ipp>
#endif
