// A `transport` over any `byte_streams`, with framing, handshake, reconnection, keep-alive and bounded queues. Each
// node dials every peer, and sends on the connections that it dialled, one per channel. Where it has none, it
// sends on the one that the peer dialled.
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

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Models `transport` and all its refinements, but `carries_joins` only over `secure_streams`, and
/// `checks_certificates` only over `certified_streams` (docs/concepts/transport.md).
/// Wire format: docs/internals/formats/frames.md.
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
        if (!listen.empty()) LOCKSTEP_TRY(listen_for(accepts, listen));
        if (!peers_set_) hub_->peers.peers = std::move(peers);
        hub_->self = self;
        hub_->callbacks = completed(std::move(callbacks));
        // Capturing `this` is safe: these callbacks never run after stop(), which the destructor calls.
        hub_->opened = [this](const framing::link_ends& ends) {
            if constexpr (requires { streams_.note_admission(); }) streams_.note_admission();
            opened(ends);
        };
        hub_->broke = [this](const framing::link_ends& ends) { broke(ends); };
        hub_->is_served = [this](node_id peer, channel on) { return is_connected(peer, on); };
        hub_->rival_of = [this](const hello& peer) { return rival_of(peer); };
        hub_->make_way_for = [this](const hello& peer) { acceptor_->make_way_for(peer); };
        hub_->round_trip_to = [this](node_id peer) { return round_trip(peer); };
        acceptor_ = std::move(accepts);
        tell_own_address();
        add_links();
        return {};
    }

    /// Replaces the peers, and closes the connections that the list no longer admits. A peer with a new address or key
    /// is dialled at once. `disconnected` follows for each control connection to a peer that this call closes, also if
    /// the peer is no longer listed. Precondition: no id is listed twice.
    void set_peers(peer_list list) {
        hub_->peers = std::move(list);
        hub_->causes.peers_changed(hub_->peers, hub_->self.node);
        peers_set_ = true;
        if (!acceptor_ || hub_->stopped) return;
        tell_own_address();
        const std::vector<framing::link_ends> before = routes();
        acceptor_->peers_changed();
        update_links();
        for (const framing::link_ends& ends : before)
            if (!find(ends.peer.node, ends.on, ends.is_dialled)) tell_lost_later(ends);
        add_links();
    }

    /// Sends `request` to the node at `address`, if that node proves a key with the hash `inviter`. Errors: wrong_node
    /// (another key), end_of_stream or corrupt (it does not speak TLS), permission_denied (it takes no requests),
    /// too_large, timed_out, and those of connecting.
    void ask_to_join(const std::string& address, key_hash inviter, shared_bytes request,
                     unique_function<void(result<shared_bytes>)> answered)
        requires secure_streams<ByteStreams>
    {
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

    /// Precondition: started and not stopped, and not listening yet.
    result<> listen(const std::string& address) { return listen_for(acceptor_, address); }

    /// Precondition: the rate is not 0.
    void limit_upload(std::uint64_t bytes_per_second) { hub_->pacer.set_rate(bytes_per_second); }

    /// Precondition: not started. By then, use_certificates() of the streams must have succeeded.
    void require_certificates()
        requires certified_streams<ByteStreams>
    {
        hub_->is_certified = true;
    }

    void set_resting(node_id peer, bool rests) {
        if (hub_->stopped || !links_.contains({peer, channel::control}) || hub_->resting.contains(peer) == rests)
            return;
        if (rests) hub_->resting.insert(peer);
        else hub_->resting.erase(peer);
        for (conversation* const talk : conversations_with(peer)) talk->set_resting(rests);
        if (rests) return;
        for (const channel on : channels) links_.at({peer, on})->end_rest();
    }

    /// Sets the cluster id for later handshakes. Existing connections stay open.
    void set_cluster(cluster_id cluster) { hub_->self.cluster = cluster; }

    /// Queues a frame for a peer. Returns false and counts the frame as dropped if the peer is unknown or not
    /// connected, if the queue is full, or if the frame is longer than frame_bytes_max. Complexity: O(log peers); the
    /// frame is not copied.
    bool send(node_id to, channel on, shared_bytes frame) {
        if (frame.size() <= hub_->options.frame_bytes_max) {
            if (on == channel::urgent && !route(to, on)) on = channel::control;
            if (conversation* const talk = route(to, on); talk && talk->send(std::move(frame))) return true;
            if (on == channel::bulk && links_.contains({to, on})) hub_->refused.insert(to);
        }
        ++hub_->counters.frames_dropped;
        return false;
    }

    /// Bytes that send() accepted and that are not written yet.
    std::size_t queued_bytes(node_id to, channel on) const {
        const conversation* const talk = route(to, on);
        return talk ? talk->queued_bytes() : 0;
    }
    /// How many more bytes would reach the peer without a long wait (send_window.hpp). send() also takes more. Empty
    /// without a connection, and for `urgent`, which carries little.
    std::optional<std::size_t> room(node_id to, channel on) {
        conversation* const talk = on == channel::urgent ? nullptr : route(to, on);
        return talk ? std::optional(talk->room()) : std::nullopt;
    }
    bool is_connected(node_id to, channel on) const { return route(to, on) != nullptr; }

    duration round_trip(node_id peer) const {
        // The pings on the other channels wait behind data.
        const conversation* talk = route(peer, channel::urgent);
        if (!talk || talk->round_trip() == duration::zero()) talk = route(peer, channel::control);
        return talk ? talk->round_trip() : duration::zero();
    }
    time_point arriving_at(node_id peer, channel on) const {
        time_point last{};
        for (const bool is_dialled : {true, false})
            if (const conversation* talk = find(peer, on, is_dialled)) last = std::max(last, talk->arriving_at());
        return last;
    }
    std::string why_unconnected(node_id peer) const {
        if (is_connected(peer, channel::control)) return {};
        const auto l = links_.find({peer, channel::control});
        return l == links_.end() ? "it is not a peer of this node" : l->second->last_failure();
    }
    /// Whether `problem` has told why the peer is not connected: one of the two nodes refuses the other's certificate.
    bool has_explained(node_id peer) const {
        const auto l = links_.find({peer, channel::control});
        return l != links_.end() && !is_connected(peer, channel::control) && l->second->is_explained();
    }
    /// The address at which this node has reached the peer. Empty without such a connection.
    std::string reached_at(node_id peer) const {
        const auto l = links_.find({peer, channel::control});
        return l != links_.end() && l->second->is_up() ? l->second->address() : std::string();
    }
    transport_counters counters() const { return hub_->counters; }

    /// Asserts the invariants of all send queues, for tests. Precondition: not called from a callback.
    void check_invariants() const {
        for (const auto& [to, l] : links_)
            for (const bool is_dialled : {true, false})
                if (const conversation* talk = find(to.first, to.second, is_dialled)) talk->check_invariants();
    }

    /// Closes all connections and drops the queues. Before start(), it only gives up join requests.
    void stop() {
        joins_.clear();
        if (!acceptor_ || hub_->stopped) return;
        hub_->stopped = true;
        hub_->pacer.stop();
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
    using conversation = framing::conversation<Runtime, stream>;
    using way = std::pair<node_id, channel>;

    static constexpr std::array channels{channel::control, channel::bulk, channel::urgent};

    result<> listen_for(const std::shared_ptr<acceptor>& accepts, const std::string& address) {
        return streams_.listen(address, [accepts](std::shared_ptr<stream> s) { accepts->accept(std::move(s)); });
    }

    /// Lets the streams judge this node's certificate as the peers will.
    void tell_own_address() {
        if constexpr (requires { streams_.set_own_address(std::string()); }) {
            const std::vector<std::string> own = framing::addresses_of(hub_->peers, hub_->self.node);
            streams_.set_own_address(own.empty() ? std::string() : own.front());
        }
    }

    conversation* find(node_id peer, channel on, bool is_dialled) const {
        const auto l = links_.find({peer, on});
        if (l == links_.end()) return nullptr;  // nothing is sent to a guest
        return is_dialled ? l->second->talk() : acceptor_->find(peer, on);
    }

    std::vector<conversation*> conversations_with(node_id peer) const {
        std::vector<conversation*> all;
        for (const channel on : channels)
            for (const bool is_dialled : {true, false})
                if (conversation* const talk = find(peer, on, is_dialled)) all.push_back(talk);
        return all;
    }

    /// The connection that carries frames to the peer now, or null.
    conversation* route(node_id peer, channel on) const {
        if (conversation* const dialled = find(peer, on, /*is_dialled=*/true)) return dialled;
        return find(peer, on, /*is_dialled=*/false);
    }
    std::vector<framing::link_ends> routes() const {
        std::vector<framing::link_ends> all;
        for (const auto& [to, l] : links_)
            if (const conversation* talk = route(to.first, to.second)) all.push_back(talk->ends());
        return all;
    }

    framing::rival rival_of(const hello& peer) {
        for (const bool is_dialled : {true, false}) {
            conversation* const talk = find(peer.node, channel::control, is_dialled);
            if (talk && talk->ends().peer.run != peer.run)
                return talk->runs_beside(peer.run) ? framing::rival::alive : framing::rival::uncertain;
        }
        return framing::rival::none;
    }

    void opened(const framing::link_ends& ends) {
        const node_id peer = ends.peer.node;
        if (ends.on == channel::bulk && route(peer, ends.on)) hub_->drained(peer);
        if (ends.on != channel::control) return;
        hub_->disks[peer] = ends.peer.disk;
        for (const node_id admitted : {peer, hub_->self.node}) hub_->causes.forget(admitted);
        if (links_.contains({peer, channel::control})) dial_after(ends);
        hub_->callbacks.connected(ends.peer);
    }

    void dial_after(const framing::link_ends& control) {
        const auto link_for = [&](channel on) -> link& { return *links_.at({control.peer.node, on}); };
        if (!control.is_dialled) return link_for(channel::control).dial_now();
        // Bulk does not wait for its first frame, since the peer may be unable to dial when it has one.
        for (const channel on : {channel::urgent, channel::bulk}) link_for(on).share();
    }

    void broke(const framing::link_ends& ends) {
        // At rest, the peer's other connections would take half a minute to notice that it is gone.
        const std::vector<conversation*> others = conversations_with(ends.peer.node);
        for (conversation* const talk : others) talk->doubt();
        const auto control = links_.find({ends.peer.node, channel::control});
        if (others.empty() && hub_->callbacks.gone && control != links_.end()) control->second->look_for_peer();
        const bool was_route = ends.is_dialled || (links_.contains({ends.peer.node, ends.on}) &&
                                                   !find(ends.peer.node, ends.on, /*is_dialled=*/true));
        if (was_route || ends.on != channel::control) tell_lost(ends.peer.node, ends.on);
    }

    /// Reports that frames may be lost, and then that another connection takes over, if one does.
    void tell_lost(node_id peer, channel on) {
        const auto h = hub_;  // a callback may destroy the transport
        (on == channel::control ? h->callbacks.disconnected : h->callbacks.interrupted)(peer);
        const conversation* const other = h->stopped ? nullptr : route(peer, on);
        if (other) opened(framing::link_ends(other->ends()));
    }

    /// No callback may run inside a call.
    void tell_lost_later(const framing::link_ends& ends) {
        hub_->runtime.post([this, weak = std::weak_ptr<hub>(hub_), peer = ends.peer.node, on = ends.on] {
            if (const auto h = weak.lock(); h && !h->stopped) tell_lost(peer, on);
        });
    }

    void update_links() {
        for (auto at = links_.begin(); at != links_.end();) {
            const peer_address* peer = framing::find_peer(hub_->peers, at->first.first);
            if (peer) at->second->peer_changed(*peer);
            else at->second->stop();
            if (!peer) hub_->refused.erase(at->first.first);
            if (!peer) hub_->resting.erase(at->first.first);
            at = peer ? std::next(at) : links_.erase(at);
        }
    }

    /// Dials the peers that have no links yet, in the order of their ids.
    void add_links() {
        std::map<node_id, const peer_address*> others;
        for (const peer_address& p : hub_->peers.peers) {
            if (p.node == hub_->self.node) continue;
            LOCKSTEP_ASSERT(p.node != no_node && !others.contains(p.node));
            others.try_emplace(p.node, &p);
        }
        for (const auto& [node, peer] : others) {
            if (links_.contains({node, channel::control})) continue;
            const auto control = std::make_shared<link>(hub_, streams_, *peer);
            links_.try_emplace(way(node, channel::control), control);
            for (const channel on : {channel::bulk, channel::urgent})
                links_.try_emplace(way(node, on), std::make_shared<link>(hub_, streams_, *peer, on, control));
            control->start();
        }
    }

    static transport_callbacks completed(transport_callbacks c) {
        if (!c.frame) c.frame = [](node_id, channel, shared_bytes) {};
        if (!c.connected) c.connected = [](const hello&) {};
        if (!c.disconnected) c.disconnected = [](node_id) {};
        if (!c.drained) c.drained = [](node_id) {};
        if (!c.interrupted) c.interrupted = [](node_id) {};
        if (!c.problem) c.problem = [](std::string) {};
        if (!c.another_cluster) c.another_cluster = [](node_id) {};
        if (!c.already_running) c.already_running = [](node_id) {};
        return c;
    }

    ByteStreams& streams_;
    std::shared_ptr<hub> hub_;
    std::shared_ptr<acceptor> acceptor_;  ///< created by start()
    std::map<way, std::shared_ptr<link>> links_;
    std::deque<std::shared_ptr<join_call>> joins_;
    bool peers_set_ = false;  ///< set_peers() was called, so start() ignores its peers
};

}  // namespace lockstep
