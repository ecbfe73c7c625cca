// Connections accepted from peers. This node receives the peers' frames on them, and sends only handshake
// answers and pongs.
#pragma once

#include <lockstep/transport/framed_stream.hpp>
#include <lockstep/transport/handshake.hpp>
#include <lockstep/transport/hub.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::framing {

template <class Runtime, class Stream>
class accepted_link;

/// Owns the accepted connections. Of those that passed the handshake, it keeps one per peer and channel.
template <class Runtime, class Stream>
class acceptor : public std::enable_shared_from_this<acceptor<Runtime, Stream>> {
public:
    using link = accepted_link<Runtime, Stream>;

    acceptor(std::shared_ptr<hub<Runtime>> h, std::vector<node_id> peers)
        : hub_(std::move(h)), peers_(std::move(peers)) {}

    void accept(std::shared_ptr<Stream> stream) {
        // Refuse the connection if too many others are still in their handshake. Established connections are not
        // affected. Dropping the stream closes it.
        if (unidentified_.size() >= hub_->options.strangers_max) {
            ++hub_->counters.rejected;
            return;
        }
        unidentified_.push_back(std::make_shared<link>(hub_, this->weak_from_this(), std::move(stream)));
        const auto added = unidentified_.back();
        added->start();
    }

    bool knows(node_id peer) const { return std::find(peers_.begin(), peers_.end(), peer) != peers_.end(); }

    /// Whether `who` has the disk id that the peer sent on its latest control connection. If not, a bulk connection is
    /// refused: the peer may have restarted with a new disk, and its data must not be attributed to the old disk.
    bool has_control_from(const hello& who) const {
        const auto known = control_disks_.find(who.node);
        return known != control_disks_.end() && known->second == who.disk;
    }

    /// Registers a connection that passed its handshake. It replaces any older connection of the same peer and channel,
    /// which must have broken unnoticed. If the peer has a new disk id, its old bulk connection is closed too.
    void identified(std::shared_ptr<link> l, const hello& who, channel on) {
        std::erase(unidentified_, l);
        replace({who.node, on}, std::move(l));
        if (on == channel::bulk) return;
        if (!has_control_from(who)) replace({who.node, channel::bulk}, nullptr);
        control_disks_[who.node] = who.disk;
    }

    void gone(const link& l) {
        std::erase_if(unidentified_, [&](const auto& s) { return s.get() == &l; });
        std::erase_if(members_, [&](const auto& m) { return m.second.get() == &l; });
    }

    void stop() {
        for (const auto& s : std::exchange(unidentified_, {})) s->close();
        for (const auto& m : std::exchange(members_, {})) m.second->close();
    }

private:
    using way = std::pair<node_id, channel>;

    void replace(way w, std::shared_ptr<link> l) {
        std::shared_ptr<link> old;
        if (const auto found = members_.find(w); found != members_.end()) {
            old = std::move(found->second);
            members_.erase(found);
        }
        if (l) members_.emplace(w, std::move(l));
        if (old) old->close();
    }

    std::shared_ptr<hub<Runtime>> hub_;
    std::vector<node_id> peers_;
    std::vector<std::shared_ptr<link>> unidentified_;
    std::map<way, std::shared_ptr<link>> members_;
    std::map<node_id, disk_id> control_disks_;  ///< the disk id that each peer sent on its latest control connection
};

/// One accepted connection. Must be owned by a shared_ptr. Runs on the event loop.
template <class Runtime, class Stream>
class accepted_link : public std::enable_shared_from_this<accepted_link<Runtime, Stream>> {
public:
    using owner = acceptor<Runtime, Stream>;

    accepted_link(std::shared_ptr<hub<Runtime>> h, std::weak_ptr<owner> o, std::shared_ptr<Stream> stream)
        : hub_(std::move(h)), owner_(std::move(o)), timer_(hub_->runtime),
          connection_(std::make_shared<framed_stream<Stream>>(std::move(stream), handshake_bytes_max)) {}

    void start() {
        typename framed_stream<Stream>::callbacks c;
        c.received = guarded([](accepted_link& l, std::size_t bytes) {
            l.hub_->count_received(l.channel_, bytes);
            l.heard_at_ = l.hub_->runtime.now();
        });
        c.arrived = guarded([](accepted_link& l, frame f) { l.arrived(std::move(f)); });
        c.written = guarded([](accepted_link& l, std::size_t bytes) { l.written(bytes); });
        c.broken = guarded([](accepted_link& l, error_code error) { l.broken(error); });
        connection_->start(std::move(c));
        timer_.set(hub_->runtime.now() + hub_->options.handshake_timeout, guarded([](accepted_link& l) { l.end(); }));
    }

    /// Closes the connection without notifying the acceptor. The caller must then release this link.
    void close() {
        timer_.stop();
        connection_->close();
    }

private:
    enum class state { greeting, refusing, up };

    template <class F>
    auto guarded(F f) {
        return [weak = this->weak_from_this(), f](auto... args) mutable {
            const auto self = weak.lock();
            if (self && !self->hub_->stopped) f(*self, std::move(args)...);
        };
    }

    void arrived(frame f) {
        if (state_ == state::up && f.type == frame_type::data) {
            ++hub_->counters.frames_received;
            hub_->callbacks.frame(peer_, channel_, std::move(f.payload));
        } else if (state_ == state::up && f.type == frame_type::ping) {
            pong_owed_ = true;
            answer();
        } else if (state_ == state::greeting && f.type == frame_type::hello) {
            handle_hello(f.payload);
        } else if (state_ != state::refusing) {
            broken(errc::corrupt);
        }
    }

    void handle_hello(const shared_bytes& payload) {
        const auto m = decode_hello(payload.view());
        const auto from_owner = owner_.lock();
        if (!m || !from_owner) return broken(errc::corrupt);
        if (const auto why = reason_to_refuse(*m, *from_owner)) return refuse(*m, *why);
        if (m->on == channel::bulk && !from_owner->has_control_from(m->from)) {
            // A bulk connection arrived before the control connection. This is normal after this node restarts: the
            // peer has not yet noticed that its control connection broke. Close without a report; the peer will retry.
            ++hub_->counters.rejected;
            return end();
        }
        state_ = state::up;
        peer_ = m->from.node;
        channel_ = m->on;
        connection_->set_payload_max(hub_->options.frame_bytes_max);
        batch b;
        b.add(frame_type::welcome, encode(welcome_message{protocol_version, hub_->self}));
        connection_->write(std::move(b));
        from_owner->identified(this->shared_from_this(), m->from, channel_);
        check_alive();
        ++hub_->counters.connects;
        if (channel_ == channel::bulk) return;
        hub_->reachable(peer_);
        hub_->callbacks.connected(m->from);
    }

    std::optional<refusal_reason> reason_to_refuse(const hello_message& m, const owner& o) const {
        if (m.version != protocol_version) return refusal_reason::protocol;
        if (m.from.node == hub_->self.node) return refusal_reason::own_id;
        if (m.expected != hub_->self.node) return refusal_reason::wrong_node;
        if (!o.knows(m.from.node)) return refusal_reason::unknown_node;
        if (!same_cluster(m.from.cluster, hub_->self.cluster)) return refusal_reason::wrong_cluster;
        if (m.on != channel::control && m.on != channel::bulk) return refusal_reason::unknown_channel;
        return std::nullopt;
    }

    void refuse(const hello_message& m, refusal_reason why) {
        state_ = state::refusing;
        ++hub_->counters.rejected;
        batch b;
        b.add(frame_type::refusal, encode(refusal_message{protocol_version, why, hub_->self}));
        connection_->write(std::move(b));
        // Report only the three reasons below, which may be mistakes in this node's configuration. The dialling node
        // reports every refusal.
        const std::string who = "node " + std::to_string(m.from.node.value);
        if (why == refusal_reason::unknown_node)
            hub_->problem("refused a connection from " + who +
                          ": it is not a peer of this node. Check the peer lists of both nodes");
        if (why == refusal_reason::wrong_cluster) {
            hub_->problem(
                "refused a connection from " + who +
                ": it belongs to another cluster. Check its peer addresses and the state directories of both nodes");
            hub_->another_cluster(m.from.node);
        }
        if (why == refusal_reason::own_id && m.from.disk != hub_->self.disk)
            hub_->problem("another node uses this node's id " + std::to_string(m.from.node.value) +
                          ": give each node its own id");
    }

    void answer() {
        if (!pong_owed_ || connection_->writing()) return;
        pong_owed_ = false;
        batch b;
        b.add(frame_type::pong);
        connection_->write(std::move(b));
    }

    void written(std::size_t bytes) {
        hub_->count_sent(channel_, bytes);
        if (state_ == state::refusing) end();
        else answer();
    }

    /// Closes the connection if the peer has sent nothing, not even pings, for too long.
    void check_alive() {
        const time_point until = heard_at_ + hub_->options.silence_max;
        if (until <= hub_->runtime.now()) return end();
        timer_.set(until, guarded([](accepted_link& l) { l.check_alive(); }));
    }

    void broken(error_code error) {
        end();
        if (!is_malformed(error)) return;
        ++hub_->counters.malformed;
        if (peer_ != no_node)
            hub_->problem("node " + std::to_string(peer_.value) + " sent an invalid frame: " + error.message());
    }

    void end() {
        close();
        if (const auto from_owner = owner_.lock()) from_owner->gone(*this);
    }

    std::shared_ptr<hub<Runtime>> hub_;
    std::weak_ptr<owner> owner_;
    timer<Runtime> timer_;
    std::shared_ptr<framed_stream<Stream>> connection_;
    state state_ = state::greeting;
    node_id peer_;                        ///< no_node before the handshake
    channel channel_ = channel::control;  ///< traffic before the handshake is counted as control traffic
    time_point heard_at_{};
    bool pong_owed_ = false;
};

}  // namespace lockstep::framing
