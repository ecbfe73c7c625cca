// A `transport` over any `byte_streams`, with framing, handshake, reconnection, keep-alive and bounded queues. Each
// node dials every peer, and sends on the connections that it dialled, one per channel.
#pragma once

#include <lockstep/concepts/byte_streams.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/acceptor.hpp>
#include <lockstep/transport/dialled_link.hpp>
#include <lockstep/transport/hub.hpp>
#include <lockstep/transport/join_call.hpp>
#include <lockstep/transport/options.hpp>

#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Models `transport` and `changes_peers`, and over `secure_streams` also `carries_joins`
/// (docs/concepts/transport.md). Wire format: docs/formats/frames.md.
///
/// Threads: all calls and callbacks run on the event loop. Lifetime: `rt` and `streams` must outlive the transport. It
/// may be stopped or destroyed at any time, even in its own callbacks, and runs no callbacks afterwards.
template <class Runtime, class ByteStreams>
class stream_transport {
    static_assert(runtime<Runtime>, "Runtime does not model `runtime`: docs/concepts/runtime.md");
    static_assert(byte_streams<ByteStreams>,
                  "ByteStreams does not model `byte_streams`: docs/concepts/byte_streams.md");

public:
    stream_transport(Runtime& rt, ByteStreams& streams, stream_transport_options options = {})
        : streams_(streams), hub_(std::make_shared<hub>(rt, options)) {}
    ~stream_transport() { stop(); }
    stream_transport(const stream_transport&) = delete;
    stream_transport& operator=(const stream_transport&) = delete;

    /// Listens unless `listen` is empty, and starts to dial the peers. An entry for this node among the peers is
    /// ignored. Callbacks may be empty. If listen() fails, its error is returned and nothing is started. Precondition:
    /// called once.
    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks callbacks) {
        LOCKSTEP_ASSERT(!acceptor_ && self.node != no_node);
        auto accepts = std::make_shared<acceptor>(hub_);
        if (!listen.empty()) {
            LOCKSTEP_TRY(streams_.listen(listen, [accepts, h = hub_](std::shared_ptr<stream> s) {
                if (!h->stopped) accepts->accept(std::move(s));
            }));
        }
        if (!peers_set_) hub_->peers.peers = std::move(peers);
        hub_->self = self;
        hub_->callbacks = completed(std::move(callbacks));
        // Capturing `this` is safe: these callbacks never run after stop(), which the destructor calls.
        hub_->reachable = [this](node_id peer) {
            if (const auto l = links_.find({peer, channel::control}); l != links_.end()) l->second->dial_now();
        };
        hub_->control_up = [this](node_id peer) { links_.at({peer, channel::bulk})->dial_now(); };
        acceptor_ = std::move(accepts);
        add_links();
        return {};
    }

    /// Replaces the peers, and closes the connections that the list no longer admits. A peer with a new address or key
    /// is dialled at once. `disconnected` follows for each control connection to a peer that this call closes, also if
    /// the peer is no longer listed. Precondition: no id is listed twice.
    void set_peers(peer_list list) {
        hub_->peers = std::move(list);
        peers_set_ = true;
        if (!acceptor_ || hub_->stopped) return;
        acceptor_->peers_changed();
        update_links();
        add_links();
    }

    /// Sends `request` to the node at `address`, if that node proves a key with the hash `inviter`. Errors: wrong_node
    /// (another key), end_of_stream or corrupt (it does not speak TLS), permission_denied (it takes no requests),
    /// too_large, timed_out, and those of connecting.
    void ask_to_join(const std::string& address, key_hash inviter, shared_bytes request,
                     unique_function<void(result<shared_bytes>)> answered) requires secure_streams<ByteStreams> {
        if (hub_->stopped) return;
        std::erase_if(joins_, [](const auto& j) { return j->finished(); });
        joins_.push_back(std::make_shared<join_call>(hub_->runtime, inviter, std::move(request), std::move(answered)));
        joins_.back()->start(streams_, address, hub_->options.handshake_timeout + hub_->options.join_timeout);
    }

    /// Returns the error that start() would get from listening at this address now. Precondition: not started.
    result<> try_listen(const std::string& address) {
        if (address.empty()) return {};
        LOCKSTEP_TRY(streams_.listen(address, [](std::shared_ptr<stream>) {}));
        streams_.stop_listening();
        return {};
    }

    /// Sets the cluster id for later handshakes. Existing connections stay open.
    void set_cluster(cluster_id cluster) { hub_->self.cluster = cluster; }

    /// Queues a frame for a peer. Returns false and counts the frame as dropped if the peer is unknown or not
    /// connected, if the queue is full, or if the frame is longer than frame_bytes_max. The first frame on the bulk
    /// channel is also dropped: it only starts the connection. Complexity: O(log peers); the frame is not copied.
    bool send(node_id to, channel on, shared_bytes frame) {
        const auto l = links_.find({to, on});
        if (l != links_.end()) return l->second->send(std::move(frame));
        ++hub_->counters.frames_dropped;
        return false;
    }

    /// Bytes that send() accepted and that are not written yet.
    std::size_t queued_bytes(node_id to, channel on) const {
        const auto l = links_.find({to, on});
        return l == links_.end() ? 0 : l->second->queued_bytes();
    }
    bool is_connected(node_id to, channel on) const {
        const auto l = links_.find({to, on});
        return l != links_.end() && l->second->is_up();
    }
    transport_counters counters() const { return hub_->counters; }

    /// Closes all connections and drops the queues. Before start(), it only gives up join requests.
    void stop() {
        joins_.clear();
        if (!acceptor_ || hub_->stopped) return;
        hub_->stopped = true;
        streams_.stop_listening();
        for (const auto& [to, l] : links_) l->stop();
        acceptor_->stop();
    }

private:
    using stream = typename ByteStreams::stream;
    using hub = framing::hub<Runtime>;
    using link = framing::dialled_link<Runtime, ByteStreams>;
    using acceptor = framing::acceptor<Runtime, stream>;
    using join_call = framing::join_call<Runtime, ByteStreams>;
    using way = std::pair<node_id, channel>;

    void update_links() {
        for (auto at = links_.begin(); at != links_.end();) {
            const auto [node, on] = at->first;
            link& l = *at->second;
            const bool was_up = l.is_up();
            const peer_address* peer = framing::find_peer(hub_->peers, node);
            if (peer) l.peer_changed(*peer);
            else l.stop();
            if (on == channel::control && was_up && !l.is_up()) tell_disconnected(node);
            at = peer ? std::next(at) : links_.erase(at);
        }
    }

    /// Dials the peers that have no links yet, in the order of their ids.
    void add_links() {
        std::map<node_id, const peer_address*> others;
        for (const peer_address& p : hub_->peers.peers) {
            if (p.node == hub_->self.node) continue;
            LOCKSTEP_ASSERT(p.node != no_node && !others.contains(p.node));
            others.emplace(p.node, &p);
        }
        for (const auto& [node, peer] : others) {
            if (links_.contains({node, channel::control})) continue;
            const auto control = std::make_shared<link>(hub_, streams_, *peer);
            links_.emplace(way(node, channel::control), control);
            links_.emplace(way(node, channel::bulk), std::make_shared<link>(hub_, streams_, *peer, control));
            control->start();
        }
    }

    /// Posts the report, because no callback may run inside a call.
    void tell_disconnected(node_id peer) {
        hub_->runtime.post([weak = std::weak_ptr<hub>(hub_), peer] {
            const auto h = weak.lock();
            if (h && !h->stopped) h->callbacks.disconnected(peer);
        });
    }

    static transport_callbacks completed(transport_callbacks c) {
        if (!c.frame) c.frame = [](node_id, channel, shared_bytes) {};
        if (!c.connected) c.connected = [](const hello&) {};
        if (!c.disconnected) c.disconnected = [](node_id) {};
        if (!c.drained) c.drained = [](node_id) {};
        if (!c.problem) c.problem = [](std::string) {};
        if (!c.another_cluster) c.another_cluster = [](node_id) {};
        return c;
    }

    ByteStreams& streams_;
    std::shared_ptr<hub> hub_;
    std::shared_ptr<acceptor> acceptor_;  ///< created by start()
    std::map<way, std::shared_ptr<link>> links_;
    std::vector<std::shared_ptr<join_call>> joins_;
    bool peers_set_ = false;  ///< set_peers() was called, so start() ignores its peers
};

}  // namespace lockstep
