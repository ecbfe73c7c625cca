// The connection-level network model, with delays, resets, partitions and half-open connections, and the
// `secure_streams` of one incarnation on it. As with TCP, a connection never loses, duplicates or reorders data.
// Programs see loss and reordering only when connections break and are reopened.
//
// Keys need no cryptography here: the network tells each end of a secure connection the key that the other end has set.
// A program calls set_key() itself, so a run needs no setup for keys. New keys and secrets have their own random
// generator, and do not shift a run's schedule. A checker sees who writes to which key through watch_writes().
// A certificate is a key that is derived from the name of a host. It has no chain and no dates.
#pragma once

#include <sim/network/links.hpp>
#include <sim/network/packets_in_flight.hpp>

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/transport/options.hpp>

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>

namespace lockstep::sim {

class message_network;

namespace detail {

/// One direction of a connection: the bytes in flight, and the bytes received but not yet read.
struct pipe {
    std::deque<shared_bytes> sending;
    std::size_t sending_bytes = 0;
    std::deque<shared_bytes> received;
    std::size_t received_bytes = 0;
    bool end_written = false;
    bool end_received = false;
    bool moving = false;          ///< a delivery event is scheduled
    packets_in_flight packets;    ///< on a slow link: the oldest bytes of `sending`
    bool waits_for_room = false;  ///< an event is scheduled that sends the next packet
    time_point stalled_until{};
    std::uint64_t deliveries = 0;
    bool cut_in_frame = false;  ///< some of the next bytes arrive, and then the connection breaks

    std::size_t unsent_bytes() const noexcept { return sending_bytes - packets.bytes(); }
};

/// One end of a connection, of one incarnation.
struct endpoint {
    life who;
    public_key key;        ///< of this end; empty on a clear connection
    shared_bytes opening;  ///< the first buffer that this end wrote
    bool open = false;     ///< the program has this end open
    error_code broken;     ///< once set, every call fails with it
    pipe out;              ///< towards the other end
    std::span<std::byte> read_into;
    std::shared_ptr<unique_function<void(result<std::size_t>)>> read_done;
    std::shared_ptr<unique_function<void(error_code)>> written;
};

struct connection {
    std::uint64_t number = 0;
    std::array<endpoint, 2> ends;
};

}  // namespace detail

struct network_options {
    /// Limit on bytes in flight or unread per direction; beyond it, writes wait. Packets on a slow link do not count.
    std::size_t buffer_max = 256 * 1024;
    std::uint64_t split_one_in = 4;                    ///< odds that a delivery carries only part of the bytes
    duration refused_after = std::chrono::seconds(3);  ///< timeout of an unanswered connect
    std::uint64_t corrupted_one_in = 0;             ///< odds that a delivery has a bit flip undetected by TCP; 0: never
    std::size_t window_max = std::size_t{4} << 20;  ///< bytes of one connection on a slow link
    std::uint64_t behind_firewall = 0;              ///< the machine that no other can dial; 0: none
    bool behind_proxy = false;                      ///< where nobody listens, a connection is accepted and then closed
};

struct network_counts {
    std::uint64_t resets = 0;
    std::uint64_t cut_in_frame = 0;
    std::uint64_t stalls = 0;
    std::uint64_t corrupted = 0;
};

/// Bytes that a running node hands to the network.
struct link_write {
    node_id from;
    public_key to;  ///< the key at the other end; empty on a clear connection
    /// The first bytes that the node wrote on this connection. Empty for a frame of sim_transport.
    byte_view opening;
};

/// Bytes that are about to arrive.
struct pending_delivery {
    node_id from, to;
    bool is_from_dialler = false;
    std::uint64_t earlier = 0;  ///< deliveries in this direction of the connection
    std::size_t bytes = 0;      ///< all that are under way in this direction
    bool is_crossed = false;    ///< by bytes in the other direction
    bool holds_up_writer = false;
};

/// How a connection breaks in a delivery. If only one end breaks, the other learns of it when it next sends.
struct link_break {
    enum class kind : std::uint8_t { in_frame, at_sender, at_receiver, after_hanging };
    static constexpr std::uint64_t kind_count = 4;
    kind how{};
    duration hangs{};
};

/// Lifetime: outlives all streams and machines.
class sim_stream;
class sim_network {
public:
    sim_network(world& w, links& l, network_options options = {})
        : world_(w), links_(l), options_(options), random_(w.fork("network")), faults_(w.fork("network faults")),
          secrets_(w.fork("secrets")) {}
    sim_network(const sim_network&) = delete;
    sim_network& operator=(const sim_network&) = delete;

    /// Breaks a dead process's connections. Peers get a reset after a process crash, but not after a power failure.
    /// Returns the process's registered callbacks; destroy them once none of its code is on the stack.
    LOCKSTEP_DECL std::vector<std::shared_ptr<void>> node_died(const life& who, crash_kind how);
    /// Resets both directions of one established connection of `node`, or of any node for no_node.
    LOCKSTEP_DECL bool reset_one(node_id node);
    /// Resets all connections between two nodes, or a random part of them.
    LOCKSTEP_DECL bool reset_between(node_id a, node_id b);
    /// Resets both directions of all connections of a process.
    LOCKSTEP_DECL void reset_all(const life& who);
    /// Like reset_one(), but during the next delivery in one direction. Some of its bytes still arrive and can be read.
    LOCKSTEP_DECL bool cut_one_in_frame(node_id node);
    /// Blocks one direction of a connection for `time`, although both ends are alive and the link is open.
    LOCKSTEP_DECL bool stall_one(node_id node, duration time);
    /// Calls `f` for each write to a stream, and for each frame that a sim_transport on these streams accepts.
    void watch_writes(std::function<void(const link_write&)> f) { watch_writes_ = std::move(f); }
    /// Asks `f` before each delivery.
    void set_link_faults(std::function<std::optional<link_break>(const pending_delivery&)> f) {
        link_faults_ = std::move(f);
    }
    /// Ends fault injection.
    void calm() { options_.corrupted_one_in = 0; }
    network_options& options() noexcept { return options_; }
    const network_counts& counts() const noexcept { return counts_; }
    std::size_t connections() const noexcept { return connections_.size(); }

private:
    friend class sim_streams;
    friend class sim_stream;
    using accept_function = unique_function<void(std::shared_ptr<class sim_stream>)>;
    struct listener {
        life who;
        std::shared_ptr<accept_function> accepted;
        public_key key;
    };
    using connection_ptr = std::shared_ptr<detail::connection>;

    LOCKSTEP_DECL void shake_hands(const connection_ptr& c, const std::string& address, time_point give_up,
                                   std::function<void(error_code)> answer);
    LOCKSTEP_DECL void secure(const connection_ptr& c, const public_key& listening_key, duration back,
                              std::function<void(error_code)> answer);
    LOCKSTEP_DECL void move(const connection_ptr& c, std::size_t from);
    LOCKSTEP_DECL void send_packets(const connection_ptr& c, std::size_t from);
    LOCKSTEP_DECL void deliver(const connection_ptr& c, std::size_t from);
    LOCKSTEP_DECL bool survives_link_faults(const connection_ptr& c, std::size_t from);
    LOCKSTEP_DECL void deliver_later(const connection_ptr& c, std::size_t from, duration delay);
    LOCKSTEP_DECL std::uint64_t transfer(detail::pipe& out, std::size_t bytes);
    LOCKSTEP_DECL void corrupt(shared_bytes& bytes);
    LOCKSTEP_DECL connection_ptr one_of(node_id node, random_generator& random) const;
    LOCKSTEP_DECL void reset(const connection_ptr& c);
    LOCKSTEP_DECL void finish_read(const connection_ptr& c, std::size_t end);
    LOCKSTEP_DECL void finish_write(const connection_ptr& c, std::size_t end);
    LOCKSTEP_DECL static bool can_read(const detail::connection& c, std::size_t end);
    LOCKSTEP_DECL bool can_end_write(const detail::connection& c, std::size_t end) const;
    LOCKSTEP_DECL static bool is_over(const detail::connection& c);
    LOCKSTEP_DECL void break_end(const connection_ptr& c, std::size_t end, error_code why);
    LOCKSTEP_DECL void close_end(const connection_ptr& c, std::size_t end);
    void call(const life& who, std::uint64_t digest, task f) {
        world_.after(draw(random_, duration(200), duration(20'000)), trace_kind::network, who, digest, std::move(f));
    }

    world& world_;
    links& links_;
    network_options options_;
    random_generator random_;
    random_generator faults_;
    random_generator secrets_;
    std::function<void(const link_write&)> watch_writes_;
    std::function<std::optional<link_break>(const pending_delivery&)> link_faults_;
    network_counts counts_;
    std::uint64_t last_number_ = 0;
    std::map<std::string, listener> listeners_;
    std::map<std::string, node_id> addresses_;             ///< the last node that listened on each address
    std::map<std::uint64_t, connection_ptr> connections_;  ///< connections that may still have an active end
};

/// One end of a connection as a program holds it. Destroying it closes it.
class sim_stream {
public:
    sim_stream(sim_network& n, std::shared_ptr<detail::connection> c, std::size_t end)
        : network_(n), connection_(std::move(c)), end_(end) {}
    ~sim_stream() { close(); }
    sim_stream(const sim_stream&) = delete;
    sim_stream& operator=(const sim_stream&) = delete;

    LOCKSTEP_DECL void read(std::span<std::byte> into, unique_function<void(result<std::size_t>)> done);
    LOCKSTEP_DECL void write(std::vector<shared_bytes> buffers, unique_function<void(error_code)> done);
    LOCKSTEP_DECL void close();
    public_key peer_key() const { return connection_->ends[1 - end_].key; }
    bool is_certified() const { return !peer_key().empty(); }
    LOCKSTEP_DECL bool is_certified_for(const std::string& address) const;

private:
    detail::endpoint& self() { return connection_->ends[end_]; }
    sim_network& network_;
    std::shared_ptr<detail::connection> connection_;
    std::size_t end_;
};

class sim_streams {
public:
    using stream = sim_stream;
    using connected_handler = unique_function<void(result<std::shared_ptr<stream>>)>;

    /// `messages` is the message-level network model, for transports that use it. It may be null.
    sim_streams(sim_network& n, life who, message_network* messages = nullptr)
        : network_(n), who_(std::move(who)), messages_(messages) {}
    ~sim_streams() { stop_listening(); }
    sim_streams(const sim_streams&) = delete;
    sim_streams& operator=(const sim_streams&) = delete;

    LOCKSTEP_DECL result<> listen(const std::string& address, unique_function<void(std::shared_ptr<stream>)> accepted);
    LOCKSTEP_DECL void stop_listening();
    void connect(const std::string& address, connected_handler connected) { dial(address, {}, std::move(connected)); }

    LOCKSTEP_DECL private_key new_key();
    LOCKSTEP_DECL invitation_secret new_secret();
    LOCKSTEP_DECL public_key set_key(const private_key& key);
    void connect_secure(const std::string& address, connected_handler connected) {
        LOCKSTEP_ASSERT(!key_.empty());
        dial(address, key_, std::move(connected));
    }
    /// `files.certificate` is no path, but an address at the host that the certificate names.
    LOCKSTEP_DECL certificate_fault use_certificates(const certificate_files& files,
                                                     unique_function<void(const lockstep::report&)> tell);
    static std::chrono::seconds certificate_expiry() { return std::chrono::days(90); }
    static bool is_certificate_error(const error_code&) { return false; }
    /// Empty until set_key().
    const public_key& key() const noexcept { return key_; }
    /// Tells the network's watcher of a write.
    void report(const link_write& what) const {
        if (network_.watch_writes_) network_.watch_writes_(what);
    }

    message_network* messages() const noexcept { return messages_; }
    /// Sets the options of the transport that uses these connections.
    void set_transport_options(const stream_transport_options& options) { transport_options_ = options; }
    const stream_transport_options& transport_options() const noexcept { return transport_options_; }
    using frame_tap = std::function<void(node_id from, node_id to, const shared_bytes& frame)>;
    /// Callbacks that observe every frame of a transport on this network.
    struct frame_taps {
        frame_tap said;     ///< the transport accepted a frame for sending
        frame_tap refused;  ///< the transport refused to send a frame
        frame_tap heard;    ///< the transport is about to deliver a frame to its node
        /// The transport has answered its node's round_trip(), or its arriving_at(). These two may be empty.
        std::function<void(node_id node, node_id peer, duration)> round_trip = {};
        std::function<void(node_id node, node_id peer, time_point)> arriving = {};
        /// The transport has told its node of a peer's connection. May be empty.
        std::function<void(node_id node, node_id peer, disk_id)> connected = {};
        /// The transport has told its node that a peer's process has ended. May be empty.
        std::function<void(node_id node, node_id peer)> gone = {};
    };
    void set_taps(const frame_taps* taps) noexcept { taps_ = taps; }
    const frame_taps* taps() const noexcept { return taps_; }
    const life& who() const noexcept { return who_; }
    world& in_world() const noexcept { return network_.world_; }

private:
    LOCKSTEP_DECL void dial(const std::string& address, const public_key& key, connected_handler connected);

    sim_network& network_;
    life who_;
    message_network* messages_;
    const frame_taps* taps_ = nullptr;
    stream_transport_options transport_options_;
    std::string address_;
    public_key key_;
};

static_assert(certified_streams<sim_streams>);

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/network/impl/sim_network.ipp>
#endif
