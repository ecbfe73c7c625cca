// A `transport` over any `byte_streams`, with framing, handshake, reconnection, keep-alive and bounded queues. Each
// node dials every peer, and sends on the connections that it dialled, one per channel.
#pragma once

#include <lockstep/concepts/byte_streams.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/accepted_link.hpp>
#include <lockstep/transport/dialled_link.hpp>
#include <lockstep/transport/hub.hpp>
#include <lockstep/transport/options.hpp>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Models `transport` (docs/concepts/transport.md). Wire format: docs/formats/frames.md.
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

    /// Listens, and starts to dial the peers. An entry for this node among the peers is ignored. Callbacks may be
    /// empty. If listen() fails, its error is returned and nothing is started. Precondition: called once.
    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks callbacks) {
        LOCKSTEP_ASSERT(!acceptor_ && self.node != no_node);
        std::vector<node_id> ids;
        std::map<way, std::shared_ptr<link>> links;
        for (auto& p : peers) {
            if (p.node == self.node) continue;
            const node_id id = p.node;
            LOCKSTEP_ASSERT(id != no_node && !links.contains({id, channel::control}));
            ids.push_back(id);
            auto control = std::make_shared<link>(hub_, streams_, p);
            auto bulk = std::make_shared<link>(hub_, streams_, std::move(p), control);
            links.emplace(way(id, channel::control), std::move(control));
            links.emplace(way(id, channel::bulk), std::move(bulk));
        }
        auto accepts = std::make_shared<acceptor>(hub_, std::move(ids));
        LOCKSTEP_TRY(streams_.listen(listen, [accepts, h = hub_](std::shared_ptr<stream> s) {
            if (!h->stopped) accepts->accept(std::move(s));
        }));
        hub_->self = self;
        hub_->callbacks = completed(std::move(callbacks));
        // Capturing `this` is safe: these callbacks never run after stop(), which the destructor calls.
        hub_->reachable = [this](node_id peer) { links_.at({peer, channel::control})->dial_now(); };
        hub_->control_up = [this](node_id peer) { links_.at({peer, channel::bulk})->dial_now(); };
        acceptor_ = std::move(accepts);
        links_ = std::move(links);
        for (const auto& [to, l] : links_)
            if (to.second == channel::control) l->start();
        return {};
    }

    /// Returns the error that start() would get from listening at this address now. Precondition: not started.
    result<> try_listen(const std::string& address) {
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

    /// Closes all connections and drops the queues. Has no effect before start() or when called again.
    void stop() {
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
    using way = std::pair<node_id, channel>;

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
};

}  // namespace lockstep
