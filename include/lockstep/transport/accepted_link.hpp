// One accepted connection: of a peer, of a newcomer with a join request, or of a stranger.
#pragma once

#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/badges.hpp>
#include <lockstep/transport/conversation.hpp>
#include <lockstep/transport/framed_stream.hpp>
#include <lockstep/transport/handshake.hpp>
#include <lockstep/transport/hub.hpp>

#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::framing {

template <class Runtime, class Stream>
class acceptor;

/// Must be owned by a shared_ptr. Runs on the event loop.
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
            if (l.talk_) l.talk_->received();
        });
        c.arrived = guarded([](accepted_link& l, frame f) { l.arrived(std::move(f)); });
        c.written = guarded([](accepted_link& l, std::size_t bytes) { l.written(bytes); });
        c.broken = guarded([](accepted_link& l, error_code error) { l.broken(error); });
        connection_->start(std::move(c));
        end_after(hub_->options.handshake_timeout);
    }

    bool is_idle() const { return !connection_->has_received(); }
    // Precondition of these two: the handshake has passed.
    conversation<Runtime, Stream>& talk() { return *talk_; }
    bool is_admitted() const {
        if constexpr (may_be_certified)
            if (hub_->is_certified &&
                (connection_->closed() || !speaks_for(connection_->inner(), peer_.node, hub_->peers)))
                return false;
        return still_admitted(hub_->peers, peer_, key_);
    }

    /// Closes the connection without notifying the acceptor. The caller must then release this link.
    void close() {
        timer_.stop();
        connection_->close();
        if (talk_) talk_->end();
    }

private:
    static constexpr bool may_be_certified = requires(const Stream& s) { s.is_certified(); };

    enum class state {
        greeting,
        joining,  ///< the node has not answered the join request yet
        parting,  ///< the last frame is being written
        up,
    };

    template <class F>
    auto guarded(F f) {
        return [weak = this->weak_from_this(), f](auto... args) mutable {
            const auto self = weak.lock();
            if (self && !self->hub_->stopped) f(*self, std::move(args)...);
        };
    }

    void arrived(frame f) {
        if (state_ == state::up) {
            if (!talk_->arrived(std::move(f))) broken(errc::corrupt);
        } else if (state_ == state::greeting && f.type == frame_type::hello) {
            handle_hello(f.payload);
        } else if (state_ == state::greeting && f.type == frame_type::join_request) {
            handle_join(std::move(f.payload));
        } else if (state_ != state::parting) {
            broken(errc::corrupt);
        }
    }

    void handle_hello(const shared_bytes& payload) {
        const auto m = decode_hello(payload.view());
        const auto from_owner = owner_.lock();
        if (!m || !from_owner) return broken(errc::corrupt);
        if constexpr (may_be_certified)
            if (hub_->is_certified && !is_of_predecessor(m->from, hub_->peers))
                if (const auto why = judge_certificate(connection_->inner(), m->from, hub_->self, hub_->peers))
                    return refuse_certificate(*m, *why);
        key_ = connection_->peer_key();
        if (const auto rejected = judge_hello(*m, key_, hub_->self, hub_->peers)) {
            refuse(rejected->answer);
            if (!rejected->problem.empty()) hub_->problem(rejected->problem, rejected->answer.reason);
            if (rejected->answer.reason == refusal_reason::wrong_cluster) hub_->another_cluster(m->from.node);
            return;
        }
        if (const rival other = hub_->rival_of(m->from); other != rival::none) return turn_away(m->from.node, other);
        if (m->on != channel::control && !from_owner->has_control_from(m->from)) {
            // This connection came before the one for control. That is normal after this node restarts: the
            // peer has not yet noticed that its control connection broke. Close without a report; the peer will retry.
            ++hub_->counters.rejected;
            return end();
        }
        state_ = state::up;
        peer_ = m->from;
        channel_ = m->on;
        batch b;
        const hello self = with_badges(hub_->self, peer_.node, hub_->peers.badges);
        b.add(frame_type::welcome, encode(welcome_message{protocol_version, self}));
        connection_->write(std::move(b));
        timer_.stop();
        talk_.emplace(*hub_, connection_, link_ends{peer_, channel_, /*is_dialled=*/false},
                      guarded([](accepted_link& l) { l.end(); }));
        ++hub_->counters.connects;
        if (from_owner->identified(this->shared_from_this(), peer_, channel_)) hub_->callbacks.interrupted(peer_.node);
        if (!hub_->stopped && !connection_->closed()) hub_->opened(talk_->ends());
    }

    /// The answer repeats the id that the dialler expected, and so reveals nothing. Strangers cannot fill the log,
    /// since each report needs a known id, or has a fixed text.
    void refuse_certificate(const hello_message& m, refusal_reason why) {
        refuse({protocol_version, why, {m.expected, {}, {}}});
        const std::string claim = "refused a connection that claims to be node " + std::to_string(m.from.node.value);
        const std::vector<std::string> known = addresses_of(hub_->peers, m.from.node);
        if (why == refusal_reason::removed) return;
        if (!known.empty()) {
            const std::string cause =
                why == refusal_reason::wrong_host ? other_host_cause(known.front()) : no_certificate_cause;
            hub_->certificate_problem(m.from.node, cause, claim + ": " + cause);
        } else if (why == refusal_reason::certificate_required) {
            hub_->problem(std::string("refused a connection: ") + no_certificate_cause);
        } else if (why == refusal_reason::unknown_node) {
            hub_->problem("refused a connection: it is not from a peer of this node. Check the peer lists", why);
        } else if (hub_->causes.is_unknown_address_news(hub_->runtime.now())) {
            hub_->problem(claim + ": this node knows no address to check its certificate against. If that is a member, "
                                  "add it to the option addresses");
        }
    }

    /// The running node wins. The dialler tries again, and is admitted once the other process has lost its connections.
    void turn_away(node_id peer, rival other) {
        if (other == rival::uncertain) return end();
        refuse({protocol_version, refusal_reason::already_running, hub_->self});
        hub_->problem("refused a second process that runs as node " + std::to_string(peer.value));
    }

    void handle_join(shared_bytes request) {
        key_ = connection_->peer_key();
        if (key_.empty()) return refuse({protocol_version, refusal_reason::keys_required, {}});
        if (!hub_->callbacks.join) return refuse({protocol_version, refusal_reason::unknown_key, {}});
        state_ = state::joining;
        end_after(hub_->options.join_timeout);
        hub_->callbacks.join(key_, std::move(request),
                             guarded([](accepted_link& l, const shared_bytes& bytes) { l.answer_join(bytes); }));
    }

    void answer_join(const shared_bytes& bytes) {
        if (state_ != state::joining) return;
        if (bytes.size() > join_answer_bytes_max) return end();
        part_with(frame_type::join_answer, bytes);
    }

    void refuse(const refusal_message& why) {
        ++hub_->counters.rejected;
        part_with(frame_type::refusal, encode(why));
    }

    void part_with(frame_type type, const shared_bytes& payload) {
        state_ = state::parting;
        batch b;
        b.add(type, payload);
        connection_->write(std::move(b));
    }

    void written(std::size_t bytes) {
        hub_->count_sent(channel_, bytes);
        if (talk_) talk_->written();
        else if (state_ == state::parting && !connection_->writing()) end();
    }

    void end_after(duration time) {
        timer_.set(hub_->runtime.now() + time, guarded([](accepted_link& l) { l.end(); }));
    }

    void broken(error_code error) {
        end();
        if (!is_malformed(error)) return;
        ++hub_->counters.malformed;
        if (peer_.node != no_node)
            hub_->problem("node " + std::to_string(peer_.node.value) + " sent an invalid frame: " + error.message());
        else if (connection_->met_tls()) hub_->problem("refused an encrypted connection: this node has no key");
    }

    void end() {
        close();
        if (const auto from_owner = owner_.lock()) from_owner->gone(*this);
        if (talk_) hub_->broke(talk_->ends());
    }

    std::shared_ptr<hub<Runtime>> hub_;
    std::weak_ptr<owner> owner_;
    timer<Runtime> timer_;
    std::shared_ptr<framed_stream<Stream>> connection_;
    state state_ = state::greeting;
    hello peer_;                          ///< its node is no_node before the handshake
    public_key key_;                      ///< the key that the dialler has proven; empty on a clear connection
    channel channel_ = channel::control;  ///< traffic before the handshake is counted as control traffic
    std::optional<conversation<Runtime, Stream>> talk_;
};

}  // namespace lockstep::framing
