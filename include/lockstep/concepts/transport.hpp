// The `transport` concept: carries frames between the members of a cluster, and identifies each peer in a handshake.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/keys.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>

#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep {

struct peer_address {
    node_id node;
    std::string address;  ///< "host:port"
    public_key key{};     ///< the key that the peer must prove; only in a cluster with keys
};

/// Versions of the log format: docs/internals/formats/frames.md, "Log formats".
inline constexpr std::uint8_t newest_log_format = 7;
/// The first format with readers, witnesses and locks. A cluster uses it once its configuration says so.
inline constexpr std::uint8_t shapes_log_format = 5;
/// The first format in which a removed directory returns with its mode. It also has sticky bits and metadata.
inline constexpr std::uint8_t revival_log_format = 6;
/// A node that reads this format takes the committed terms of its peers.
inline constexpr std::uint8_t terms_log_format = 7;
/// A node that reads this format tells the sender of a bare number from the name of an account.
inline constexpr std::uint8_t senders_log_format = 7;
/// The lowest format that a supported peer reports: a `cluster` of 0.6. Other nodes of 0.6 report 6.
inline constexpr std::uint8_t oldest_log_format = 5;

/// A random number that names the directory of a host of groups. 0 means "none".
using host_badge = strong_number<struct host_badge_tag>;

/// Tells the hosts of one service from those of another: docs/internals/formats/hosts.md. Empty for any other node.
struct known_badges {
    std::vector<host_badge> own{};  ///< that of this directory, and then those of its predecessors
    std::map<node_id, host_badge> peers{};

    host_badge of(node_id peer) const { return peers.contains(peer) ? peers.at(peer) : host_badge{}; }
};

/// The nodes that a transport dials and admits.
struct peer_list {
    std::vector<peer_address> peers;  ///< a peer without an address is admitted, but not dialled
    bool keyed = false;               ///< every link is encrypted, and each peer must prove its key
    /// The highest id in the newest committed configuration. A node of this cluster whose id is not higher and is not
    /// listed is told that it was removed.
    node_id highest;
    std::uint8_t log_format_min = oldest_log_format;  ///< an older peer is refused
    /// This node may have missed a change of members. So it also admits unlisted nodes of its cluster, or of any
    /// cluster while it has none. It sends them nothing. The next list closes their connections unless it lists them.
    bool admits_guests = false;
    /// The streams have a key. Without `keyed`, a peer that asks for encryption is then dialled with it.
    bool has_key = false;
    /// Further addresses of some peers. Each is dialled in turn with the listed one. A transport may ignore them.
    std::map<node_id, std::string> given_addresses{};
    /// The peers that are readers. They have no address. A transport may give them smaller queues and frames.
    std::set<node_id> readers{};
    bool is_dialled = true;  ///< false: no peer dials this node
    known_badges badges{};   ///< a transport may ignore them
    /// Of nodes that are no peers: this one, and those that it admits as guests if links need certificates.
    std::map<node_id, std::string> other_addresses{};
    /// The clusters from which this one was founded anew. A transport may tell their members: see `succeeded`.
    std::set<cluster_id> predecessors{};
};

/// The identity that each end of a connection sends in the handshake. Peers are identified by id, not by address.
struct hello {
    node_id node;
    disk_id disk;
    cluster_id cluster;                           ///< empty before the cluster is founded
    std::uint8_t log_format = newest_log_format;  ///< the newest log format that the node can read
    /// A random number for each start of the node. 0 from a node that exchanges no standing reports.
    std::uint64_t run = 0;
    host_badge badge{};       ///< of the sender; needs a `run`
    host_badge remembered{};  ///< the badge that the sender knows for the receiver
    friend bool operator==(const hello&, const hello&) = default;
};

/// Each peer has one connection and one queue per channel, so that large contents do not delay consensus.
enum class channel : std::uint8_t {
    control = 0,  ///< consensus messages
    bulk = 1,     ///< file contents
    urgent = 2,   ///< small messages that must not wait behind entries; only with a transport that `measures_links`
};

struct transport_counters {
    std::uint64_t bytes_sent = 0;  ///< on all channels
    std::uint64_t bytes_received = 0;
    std::uint64_t bulk_bytes_sent = 0;      ///< part of bytes_sent
    std::uint64_t bulk_bytes_received = 0;  ///< part of bytes_received
    std::uint64_t frames_sent = 0;
    std::uint64_t frames_received = 0;
    std::uint64_t frames_dropped = 0;  ///< not sent because there was no connection or the queue was full
    std::uint64_t connects = 0;
    std::uint64_t rejected = 0;   ///< failed handshakes
    std::uint64_t malformed = 0;  ///< connections closed because the peer sent invalid data
};

struct transport_callbacks {
    unique_function<void(node_id from, channel on, shared_bytes frame)> frame;
    /// A control connection to or from the peer passed its handshake. `hello` came from the peer. Can be called again
    /// without a `disconnected` in between.
    unique_function<void(const hello&)> connected;
    /// The control connection to the peer broke. Frames that were on their way may be lost.
    unique_function<void(node_id)> disconnected;
    /// The bulk queue accepts frames again after a refused send(): the peer is connected and its queue is at most half
    /// full. Called once, and again only after another refused send().
    unique_function<void(node_id)> drained;
    /// A message for the operator, for example that an address answers with an unexpected node id.
    unique_function<void(std::string)> problem;
    /// The node with this id belongs to another cluster and was refused. Called at each attempt.
    unique_function<void(node_id)> another_cluster;
    /// This peer refused a connection because the cluster has removed this node. Called at each attempt.
    unique_function<void(node_id by)> removed;
    /// A node has proven `key`, which need not be listed, and asks to join. Calling `answer` sends the bytes and ends
    /// the connection. It may be called later, or never.
    unique_function<void(const public_key& key, shared_bytes request, unique_function<void(shared_bytes)> answer)> join;
    /// A bulk or urgent connection to or from the peer ended, and frames may be lost. A transport need not report this.
    unique_function<void(node_id)> interrupted;
    /// This peer refused a connection because another process answers it under this node's id. Called at each attempt.
    /// A transport need not detect this.
    unique_function<void(node_id by)> already_running;
    /// In place of `problem`, if one node does not list the other. May be empty. A transport need not tell the two apart.
    unique_function<void(std::string)> unknown_peer;
    /// All connections with the peer have ended, and it has refused a new one or has no address. So its process has
    /// probably ended. Called once for each such loss, after `disconnected`. May be empty. A transport need not detect it.
    unique_function<void(node_id)> gone;
    /// The node at this peer's address has this node's cluster among its `predecessors`. Called at each attempt. May be
    /// empty. A transport need not detect this.
    unique_function<void(node_id by)> succeeded;
};

/// A `transport` carries frames between nodes on two channels, with one connection per channel.
///
/// It never corrupts or splits a frame. Within one connection, frames arrive once and in order. Across a reconnect they
/// may be lost, repeated or reordered. It delivers frames only from peers that passed the handshake, and refuses peers
/// of another cluster.
///
/// All calls and callbacks run on the event loop; no callback runs inside a call. Queues are bounded: send() returns
/// false if it dropped the frame. Traffic on bulk never blocks control.
template <class T>
concept transport =
    requires(T& t, const T& ct, const hello& self, const std::string& listen, std::vector<peer_address> peers,
             transport_callbacks callbacks, node_id to, channel on, shared_bytes frame, cluster_id cluster) {
        // Fails if it cannot listen, for example with address_in_use.
        { t.start(self, listen, std::move(peers), std::move(callbacks)) } -> std::same_as<result<>>;
        { t.set_cluster(cluster) };  // sets the cluster id for later handshakes
        { t.send(to, on, std::move(frame)) } -> std::same_as<bool>;
        { ct.queued_bytes(to, on) } -> std::same_as<std::size_t>;
        { ct.is_connected(to, on) } -> std::same_as<bool>;
        { ct.counters() } -> std::same_as<transport_counters>;
        { t.stop() };
    };

/// A transport that knows the state of its links, so that time-outs can follow them. It also takes frames for the
/// channel `urgent`, which may overtake those of `control`, or travel as such.
template <class T>
concept measures_links = transport<T> && requires(const T& ct, node_id peer, channel on) {
    { ct.round_trip(peer) } -> std::same_as<duration>;  // 0: unknown, or not connected
    // When bytes of the peer last arrived that did not complete a frame. time_point{} if they never did.
    { ct.arriving_at(peer, on) } -> std::same_as<time_point>;
    { ct.why_unconnected(peer) } -> std::same_as<std::string>;  // for people; empty if the peer is connected
};

/// A transport that knows how many more bytes would reach a peer without a long wait. Empty: it cannot tell now.
template <class T>
concept measures_room = transport<T> && requires(T& t, node_id to, channel on) {
    { t.room(to, on) } -> std::same_as<std::optional<std::size_t>>;
};

/// A transport that is quieter towards a peer while its user expects no traffic: it pings and dials less often. It still
/// notices within seconds that the peer is gone, and delays no frame.
template <class T>
concept rests_links = measures_links<T> && requires(T& t, node_id peer, bool rests) {
    { t.set_resting(peer, rests) };
};

/// Heartbeats and pings alone take most of this rate, in bytes a second.
inline constexpr std::uint64_t upload_limit_min = 8 << 10;

/// A transport that can limit the bytes that it sends to all peers together. Frames on `urgent` do not wait for that
/// limit, and those on `control` go before those on `bulk`. limit_upload() is called before start().
template <class T>
concept limits_upload = transport<T> && requires(T& t, std::uint64_t bytes_per_second) {
    { t.limit_upload(bytes_per_second) };
};

/// A transport over `certified_streams`. After require_certificates(), which is called before start(), every link is
/// encrypted, and a node is admitted only if its certificate names the host of an address that the list has for it.
template <class T>
concept checks_certificates = transport<T> && requires(T& t) {
    { t.require_certificates() };
};

namespace detail {
/// Calls the optional member that goes with `checks_certificates`.
template <class Transport>
bool has_explained([[maybe_unused]] const Transport& t, [[maybe_unused]] node_id peer) {
    if constexpr (requires { t.has_explained(peer); }) return t.has_explained(peer);
    else return false;
}
}  // namespace detail

/// A transport that can begin to listen after it has started without an address.
template <class T>
concept listens_later = transport<T> && requires(T& t, const std::string& address) {
    { t.try_listen(address) } -> std::same_as<result<>>;  // before start(): the error that listening would give
    { t.listen(address) } -> std::same_as<result<>>;
};

/// A transport whose peers can change. With any other, the members of a cluster are fixed.
///
/// set_peers() replaces the list, and closes the connections of peers that left it or whose key changed. If it is
/// called before start(), that ignores its `peers`. With an empty `listen`, start() does not listen.
template <class T>
concept changes_peers = transport<T> && requires(T& t, peer_list list) {
    { t.set_peers(std::move(list)) };
};

/// A transport that carries a newcomer's request to its inviter. Its streams model `secure_streams`, and have a key.
///
/// ask_to_join() works before start(). It sends `request` only if the node at `address` proves a key with the hash
/// `inviter`; otherwise the error is wrong_node. `answered` is called once, within a time limit, unless the transport
/// is stopped or destroyed first.
template <class T>
concept carries_joins =
    changes_peers<T> && requires(T& t, const std::string& address, key_hash inviter, shared_bytes request,
                                 unique_function<void(result<shared_bytes>)> answered) {
        { t.ask_to_join(address, inviter, std::move(request), std::move(answered)) };
    };

}  // namespace lockstep
