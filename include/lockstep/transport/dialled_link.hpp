// The connection to one peer on one channel, which this node dials and redials.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/transport/address_choice.hpp>
#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/badges.hpp>
#include <lockstep/transport/conversation.hpp>
#include <lockstep/transport/framed_stream.hpp>
#include <lockstep/transport/handshake.hpp>
#include <lockstep/transport/hub.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::framing {

/// One outgoing connection. Must be owned by a shared_ptr. Runs on the event loop.
template <class Runtime, class ByteStreams>
class dialled_link : public std::enable_shared_from_this<dialled_link<Runtime, ByteStreams>> {
public:
    using stream = typename ByteStreams::stream;

    /// `control` is the control link to the same peer, or nullptr for that link itself.
    dialled_link(std::shared_ptr<hub<Runtime>> h, ByteStreams& streams, peer_address peer,
                 channel on = channel::control, std::shared_ptr<dialled_link> control = nullptr)
        : hub_(std::move(h)), streams_(streams), peer_(std::move(peer)), addresses_(peer_, hub_->peers),
          keyed_(hub_->peers.keyed), control_(std::move(control)), channel_(on), timer_(hub_->runtime),
          back_off_(hub_->options.back_off_min) {}

    bool is_up() const noexcept { return state_ == state::up; }
    /// Null unless is_up().
    conversation<Runtime, stream>* talk() const noexcept { return talk_.get(); }
    /// The address of the connection, or of the last attempt.
    const std::string& address() const noexcept { return peer_.address; }
    /// Why the last attempt or connection ended.
    std::string last_failure() const {
        return peer_.address.empty() ? "it has not dialled this node, which knows no address of it" : last_failure_;
    }

    /// Whether that was a refused certificate, of which the operator has been told.
    bool is_explained() const noexcept { return is_explained_; }

    /// Dials the peer, and redials whenever the connection breaks.
    void start() {
        wanted_ = true;
        dial_now();
    }
    /// Like start(), for a channel on which one connection serves both nodes. The lower id dials it. The higher one
    /// dials only while none has come, since the peer may be unable to.
    void share() {
        wanted_ = true;
        if (hub_->self.node < peer_.node || !hub_->peers.is_dialled) return dial_now();
        is_spare_ = true;
        if (state_ == state::waiting) dial_later();
    }

    /// The peer is known to be reachable: dials now instead of waiting for the next attempt.
    void dial_now() {
        if (state_ != state::waiting || !wanted_) return;
        back_off_ = hub_->options.back_off_min;
        set_timer(hub_->runtime.now(), [](dialled_link& l) { l.dial(); });
    }

    /// Call when the last connection with the peer has ended. It is reported as `gone` if it refuses the next attempts,
    /// or has no address.
    void look_for_peer() {
        is_missed_ = true;
        // A peer that drops each connection right after its handshake must not be dialled in a loop.
        const time_point now = hub_->runtime.now();
        if (now >= std::exchange(look_again_at_, now + hub_->options.back_off_min)) dial_now();
    }

    /// Call when a rest has ended, during which the next attempt may have been put off.
    void end_rest() {
        if (!is_spare_) dial_now();
        else if (state_ == state::waiting && wanted_) dial_later();
    }

    /// Takes the peer's entry in the hub's new list. If the connection does not fit it, dials again at once.
    void peer_changed(const peer_address& peer) {
        addresses_ = address_choice(peer, hub_->peers);
        const bool same_end =
            addresses_.has(address()) && keyed_ == hub_->peers.keyed && (!keyed_ || peer.key == peer_.key);
        peer_ = {peer.node, same_end ? address() : addresses_.first(), peer.key};
        if (same_end && is_up()) addresses_.answered_at(address());
        keyed_ = hub_->peers.keyed;
        if (same_end && (!is_up() || talk_->ends().peer.log_format >= hub_->peers.log_format_min)) return;
        if (!same_end) has_shaken_hands_ = false;
        stop();
        state_ = state::waiting;
        dial_now();
    }

    void stop() {
        state_ = state::stopped;
        ++attempt_;
        timer_.stop();
        drop_connection();
    }

private:
    enum class state { waiting, connecting, greeting, up, stopped };

    /// Wraps a callback, so that it is ignored once this link is destroyed or has started another connection attempt.
    template <class F>
    auto guarded(F f) {
        return [weak = this->weak_from_this(), attempt = attempt_, f](auto... args) mutable {
            const auto self = weak.lock();
            if (self && self->attempt_ == attempt && !self->hub_->stopped) f(*self, std::move(args)...);
        };
    }
    template <class F>
    void set_timer(time_point at, F f) {
        timer_.set(at, guarded(f));
    }

    // --- connecting ---

    void dial() {
        // The other links connect only after the control link, which identifies this node and shows that the peer is
        // reachable. Until then they wait, without a timer, for a call to dial_now().
        if (control_ && !control_->is_up()) return;
        peer_.address = control_ ? control_->address() : addresses_.next();
        if (peer_.address.empty()) return report_if_missed();
        if (is_spare_ && hub_->is_served(peer_.node, channel_)) return dial_later();
        state_ = state::connecting;
        ++attempt_;
        limit_time();  // if connect() succeeds later, guarded() drops the stream, which closes it
        auto done = guarded([](dialled_link& l, result<std::shared_ptr<stream>> connected) {
            if (connected) l.check_key(std::move(*connected));
            else l.connect_failed(connected.error());
        });
        const bool was_asked = std::exchange(asked_for_keys_, false);
        if (!is_proven() && !was_asked) streams_.connect(peer_.address, std::move(done));
        else if constexpr (secure_streams<ByteStreams>) streams_.connect_secure(peer_.address, std::move(done));
        else give_up("this cluster has keys, and this program was built without encryption");
    }

    /// Whether the peer must prove a key or a host.
    bool is_proven() const noexcept { return keyed_ || hub_->is_certified; }

    void dial_later() { dial_after(hub_->options.back_off_max + 4 * control_->round_trip()); }
    void dial_after(duration wait) {
        time_point at = hub_->runtime.now() + wait;
        if (hub_->resting.contains(peer_.node)) at = next_multiple(at, rest_back_offs * hub_->options.back_off_max);
        set_timer(at, [](dialled_link& l) { l.dial(); });
    }
    duration round_trip() const { return talk_ ? talk_->round_trip() : duration::zero(); }

    void limit_time() {
        set_timer(hub_->runtime.now() + hub_->options.handshake_timeout,
                  [](dialled_link& l) { l.retry("its address does not answer"); });
    }

    /// If the peer is down or unreachable, just retries. Reports errors that the operator must fix.
    void connect_failed(error_code error) {
        // A node without TLS closes the connection, but so does a proxy whose node is dead.
        const bool may_lack_tls = error == errc::end_of_stream && !has_shaken_hands_;
        const bool no_tls = is_proven() && (may_lack_tls || error == errc::corrupt);
        handshakes_failed_ = no_tls ? handshakes_failed_ + 1 : 0;
        if constexpr (certified_streams<ByteStreams>) {
            if (ByteStreams::is_certificate_error(error))
                return refuse_certificate("its certificate " + error.message());
            if (hub_->is_certified && handshakes_failed_ >= handshakes_failed_max)
                return refuse_certificate(no_certificate_cause);
        }
        retry(error == errc::end_of_stream ? has_ended : error.message());
        if (handshakes_failed_ >= handshakes_failed_max) hub_->problem(describe_no_tls(peer_));
        else if (error == errc::address_invalid || error == errc::address_unavailable ||
                 error == errc::host_not_found || error == errc::too_many_open_files)
            hub_->problem("cannot reach node " + std::to_string(peer_.node.value) + " at " + peer_.address + ": " +
                          error.message());
        else if (error == errc::connection_refused || is_hang_up(error)) report_if_missed();
    }

    /// A proxy accepts a connection even if its node is dead, and then ends or resets it (moby issue 16976). So that
    /// counts as a refusal, unless the peer has answered.
    static bool is_hang_up(const error_code& error) {
        return error == errc::end_of_stream || error == errc::connection_lost;
    }

    /// A peer that has dialled this node meanwhile is alive. Only the way to it is blocked.
    void report_if_missed() {
        if (std::exchange(is_missed_, false) && !hub_->is_served(peer_.node, channel_))
            hub_->callbacks.gone(peer_.node);
    }

    /// The hello reveals this node's ids, so only the listed key or host may read it.
    void check_key(std::shared_ptr<stream> connected) {
        handshakes_failed_ = 0;
        has_shaken_hands_ = is_proven();
        if constexpr (secure_streams<ByteStreams>) {
            if (!is_listed(hub_->peers, peer_.node, connected->peer_key())) return give_up(describe_other_key(peer_));
        }
        if constexpr (certified_streams<ByteStreams>)
            if (hub_->is_certified && !connected->is_certified_for(address()))
                return refuse_certificate(other_host_cause(address()));
        send_hello(std::move(connected));
    }

    void refuse_certificate(const std::string& cause) {
        explain(peer_.node, cause,
                "refused node " + std::to_string(peer_.node.value) + " at " + address() + ": " + cause);
    }
    /// All peers refuse for the same cause, so only the first one is reported.
    void own_certificate_refused(const refusal_message& why) {
        const std::vector<std::string> own = addresses_of(hub_->peers, hub_->self.node);
        const bool names_host = why.reason == refusal_reason::wrong_host && !own.empty();
        explain(hub_->self.node, "it refuses the certificate of this node",
                describe(why, hub_->self, peer_) +
                    (names_host ? " " + host_text(own.front()) + wildcard_hint(own.front()) : ""));
    }
    /// Like give_up(), for a problem with the certificate of `node`.
    void explain(node_id node, const std::string& cause, std::string problem) {
        ++hub_->counters.rejected;
        retry(cause);
        is_explained_ = true;
        hub_->certificate_problem(node, cause, std::move(problem));
    }

    void send_hello(std::shared_ptr<stream> connected) {
        state_ = state::greeting;
        greeted_at_ = hub_->runtime.now();
        limit_time();
        connection_ = std::make_shared<framed_stream<stream>>(std::move(connected), handshake_bytes_max);
        typename framed_stream<stream>::callbacks c;
        c.received = guarded([](dialled_link& l, std::size_t bytes) {
            l.hub_->count_received(l.channel_, bytes);
            if (l.talk_) l.talk_->received();
        });
        c.arrived = guarded([](dialled_link& l, frame f) { l.arrived(std::move(f)); });
        c.written = guarded([](dialled_link& l, std::size_t bytes) {
            l.hub_->count_sent(l.channel_, bytes);
            if (const auto talk = l.talk_) talk->written();
        });
        c.broken = guarded([](dialled_link& l, error_code error) { l.broken(error); });
        connection_->start(std::move(c));
        batch b;
        b.add(frame_type::hello, encode(hello_message{protocol_version, own_hello(), peer_.node, channel_}));
        connection_->write(std::move(b));
    }

    hello own_hello() const {
        hello self = with_badges(hub_->self, peer_.node, hub_->peers.badges);
        // A process that has dialled this host may be the wrong one. Its badge must not put off the right one.
        if (hub_->is_served(peer_.node, channel::control)) self.remembered = {};
        return self;
    }

    void arrived(frame f) {
        if (const auto talk = talk_) {
            if (f.type == frame_type::data && is_of_former_disk()) broken(errc::connection_lost);
            else if (!talk->arrived(std::move(f))) malformed();
        } else if (state_ == state::greeting && f.type == frame_type::welcome) {
            handle_welcome(f.payload);
        } else if (state_ == state::greeting && f.type == frame_type::refusal) {
            handle_refusal(f.payload);
        } else {
            malformed();
        }
    }

    /// Whether the peer has connected with another disk since. Frames of the former one must not count for it.
    bool is_of_former_disk() const {
        const auto known = hub_->disks.find(peer_.node);
        return known == hub_->disks.end() || known->second != talk_->ends().peer.disk;
    }

    void handle_welcome(const shared_bytes& payload) {
        const auto m = decode_welcome(payload.view());
        if (!m) return malformed();
        refusal_message why{m->version, refusal_reason::protocol, m->from};
        if (m->version == protocol_version) {
            if (m->from.node != peer_.node) why.reason = refusal_reason::wrong_node;
            else if (!same_cluster(m->from.cluster, hub_->self.cluster)) why.reason = refusal_reason::wrong_cluster;
            else if (m->from.log_format < hub_->peers.log_format_min)
                return give_up(describe_old_format(m->from, hub_->peers));
            else return welcomed_by(m->from);
        }
        refuse(why);
    }

    void welcomed_by(const hello& peer) {
        if (channel_ == channel::control) hub_->make_way_for(peer);
        if (hub_->rival_of(peer) != rival::none) return retry("another process answers at its address");
        up(peer);
    }

    void handle_refusal(const shared_bytes& payload) {
        const auto m = decode_refusal(payload.view());
        if (!m) return malformed();
        refuse(*m);
    }

    void refuse(const refusal_message& why) {
        if (hub_->callbacks.removed && proves_removal(why, hub_->self, is_proven())) {
            ++hub_->counters.rejected;
            retry("it says that this node was removed");
            return hub_->callbacks.removed(peer_.node);
        }
        if (hub_->callbacks.succeeded && proves_succession(why, hub_->self)) {
            ++hub_->counters.rejected;
            retry(describe(why, hub_->self, peer_));
            return hub_->callbacks.succeeded(peer_.node);
        }
        if (why.reason == refusal_reason::certificate_required || why.reason == refusal_reason::wrong_host)
            return own_certificate_refused(why);
        // A member that the peer knows is about to tell it of this node.
        if (why.reason == refusal_reason::unknown_address) return retry(describe(why, hub_->self, peer_));
        // The cluster has got keys. If no member can dial this node, only an encrypted connection of its own tells it.
        asked_for_keys_ = why.reason == refusal_reason::keys_required && hub_->peers.has_key;
        if (asked_for_keys_) return retry("it asks for encryption");
        give_up(describe(why, hub_->self, peer_), why.reason);
        // Another cluster may have taken over an outdated address.
        if (why.reason == refusal_reason::wrong_cluster && !addresses_.has_two()) hub_->another_cluster(peer_.node);
        if (why.reason == refusal_reason::already_running && !hub_->stopped)
            hub_->callbacks.already_running(peer_.node);
    }

    /// Ends this attempt because one end does not admit the other.
    void give_up(std::string problem, std::optional<refusal_reason> reason = {}) {
        ++hub_->counters.rejected;
        retry(problem);
        hub_->problem(std::move(problem), reason);
    }

    void up(const hello& from) {
        state_ = state::up;
        is_missed_ = false;
        addresses_.answered_at(address());
        back_off_ = hub_->options.back_off_min;
        timer_.stop();
        const link_ends ends{from, channel_, /*is_dialled=*/true};
        talk_ = std::make_shared<conversation<Runtime, stream>>(
            *hub_, connection_, ends, guarded([](dialled_link& l) { l.broken(errc::timed_out); }));
        talk_->add_sample(hub_->runtime.now() - greeted_at_);
        ++hub_->counters.connects;
        hub_->opened(ends);
    }

    // --- connection failures ---

    void malformed() { broken(errc::corrupt); }

    void broken(error_code error) {
        if (hub_->is_certified && !talk_ && error == errc::permission_denied)
            return retry("it refuses the certificate of this node");
        const auto ended = talk_;
        const bool is_refusal = is_hang_up(error) && !is_proven() && !connection_->has_received();
        const bool foreign = is_malformed(error);
        if (foreign) ++hub_->counters.malformed;
        retry(error == errc::timed_out ? "it has stopped answering" : has_ended);
        if (foreign)
            hub_->problem("invalid answer from node " + std::to_string(peer_.node.value) + " at " + peer_.address +
                          ": " + error.message() + ". Is another program listening there?");
        if (is_refusal) report_if_missed();
        if (ended && !hub_->stopped) hub_->broke(ended->ends());
    }

    /// Closes the connection, if any, and dials again after a delay.
    void retry(std::string why) {
        last_failure_ = std::move(why);
        is_explained_ = false;
        drop_connection();
        state_ = state::waiting;
        ++attempt_;
        const auto most = static_cast<std::uint64_t>(back_off_.count());
        const auto wait = duration(static_cast<duration::rep>(most / 2 + hub_->runtime.random() % (most / 2 + 1)));
        back_off_ = std::min(back_off_ * 2, hub_->options.back_off_max);
        dial_after(wait);
    }

    void drop_connection() {
        if (const auto old = std::exchange(connection_, nullptr)) old->close();
        if (const auto old = std::exchange(talk_, nullptr)) old->end();
    }

    static constexpr const char* has_ended = "the connection has ended";
    /// A peer that stops can end one TLS handshake. This many failures in a row are reported.
    static constexpr std::size_t handshakes_failed_max = 3;
    /// At rest, attempts are this many of the longest back-offs apart.
    static constexpr int rest_back_offs = 10;

    std::shared_ptr<hub<Runtime>> hub_;
    ByteStreams& streams_;
    peer_address peer_;
    address_choice addresses_;
    bool keyed_;
    bool asked_for_keys_ = false;            ///< the next attempt is encrypted
    std::shared_ptr<dialled_link> control_;  ///< nullptr if this is the control link
    const channel channel_;
    timer<Runtime> timer_;
    duration back_off_;
    state state_ = state::waiting;
    bool wanted_ = false;
    bool is_spare_ = false;  ///< see share()
    bool is_explained_ = false;
    bool is_missed_ = false;  ///< see look_for_peer()
    time_point look_again_at_ = time_point::min();
    bool has_shaken_hands_ = false;  ///< the peer's address has completed a TLS handshake
    std::size_t handshakes_failed_ = 0;
    std::uint64_t attempt_ = 0;  ///< callbacks of earlier attempts are ignored
    std::shared_ptr<framed_stream<stream>> connection_;
    std::shared_ptr<conversation<Runtime, stream>> talk_;  ///< shared, since it may end in one of its own calls
    time_point greeted_at_{};
    std::string last_failure_ = "it has not answered yet";
};

}  // namespace lockstep::framing
