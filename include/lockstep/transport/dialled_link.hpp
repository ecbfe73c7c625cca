// The connection to one peer on one channel, which this node dials and redials. It sends frames and receives only
// handshake answers and pongs. The peer's frames arrive on the connection that the peer dialled.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/framed_stream.hpp>
#include <lockstep/transport/handshake.hpp>
#include <lockstep/transport/hub.hpp>
#include <lockstep/transport/send_queue.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::framing {

/// One outgoing connection. Must be owned by a shared_ptr. Runs on the event loop.
template <class Runtime, class ByteStreams>
class dialled_link : public std::enable_shared_from_this<dialled_link<Runtime, ByteStreams>> {
public:
    using stream = typename ByteStreams::stream;

    /// `control` is the control link to the same peer if this is the bulk link, else nullptr.
    dialled_link(std::shared_ptr<hub<Runtime>> h, ByteStreams& streams, peer_address peer,
                 std::shared_ptr<dialled_link> control = nullptr)
        : hub_(std::move(h)), streams_(streams), peer_(std::move(peer)), keyed_(hub_->peers.keyed),
          control_(std::move(control)), channel_(control_ ? channel::bulk : channel::control), timer_(hub_->runtime),
          back_off_(hub_->options.back_off_min),
          queue_(control_ ? hub_->options.bulk_queue_bytes_max : hub_->options.queue_bytes_max,
                 hub_->options.queue_frames_max) {}

    bool is_up() const noexcept { return state_ == state::up; }
    std::size_t queued_bytes() const noexcept { return queue_.bytes(); }

    /// Dials the peer, and redials whenever the connection breaks.
    void start() {
        wanted_ = true;
        set_timer(hub_->runtime.now(), [](dialled_link& l) { l.dial(); });
    }

    /// The peer is known to be reachable: dials now instead of waiting for the next attempt.
    void dial_now() {
        if (state_ != state::waiting || !wanted_) return;
        back_off_ = hub_->options.back_off_min;
        start();
    }

    /// Takes the peer's entry in the hub's new list. If the connection does not fit it, dials again at once.
    void peer_changed(const peer_address& peer) {
        const bool same_end =
            peer.address == peer_.address && keyed_ == hub_->peers.keyed && (!keyed_ || peer.key == peer_.key);
        peer_ = peer;
        keyed_ = hub_->peers.keyed;
        if (same_end && (!is_up() || log_format_ >= hub_->peers.log_format_min)) return;
        stop();
        state_ = state::waiting;
        dial_now();
    }

    /// Queues a frame. Returns false if there is no connection or no room. The bulk channel connects on demand: its
    /// first frame is refused, and starts the connection.
    bool send(shared_bytes payload) {
        if (payload.size() > hub_->options.frame_bytes_max) return drop();
        if (!is_up()) {
            queue_.refuse();
            if (state_ == state::waiting && !wanted_) start();
            return drop();
        }
        if (!queue_.push(std::move(payload))) return drop();
        write_queued();
        return true;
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

    bool drop() {
        ++hub_->counters.frames_dropped;
        return false;
    }

    // --- connecting ---

    void dial() {
        // The bulk link connects only after the control link, which identifies this node and shows that the peer is
        // reachable. Until then the bulk link waits, without a timer, for a call to dial_now().
        if (control_ && !control_->is_up()) return;
        if (peer_.address.empty()) return;
        state_ = state::connecting;
        ++attempt_;
        // The timeout includes the handshake. If connect() succeeds after the timeout, guarded() drops the stream,
        // which closes it.
        set_timer(hub_->runtime.now() + hub_->options.handshake_timeout, [](dialled_link& l) { l.retry(); });
        auto done = guarded([](dialled_link& l, result<std::shared_ptr<stream>> connected) {
            if (connected) l.check_key(std::move(*connected));
            else l.connect_failed(connected.error());
        });
        if (!keyed_) streams_.connect(peer_.address, std::move(done));
        else if constexpr (secure_streams<ByteStreams>) streams_.connect_secure(peer_.address, std::move(done));
        else give_up("this cluster has keys, and this program was built without encryption");
    }

    /// If the peer is down or unreachable, just retries. Reports errors that the operator must fix.
    void connect_failed(error_code error) {
        retry();
        const bool no_tls = keyed_ && (error == errc::end_of_stream || error == errc::corrupt);
        handshakes_failed_ = no_tls ? handshakes_failed_ + 1 : 0;
        if (handshakes_failed_ >= handshakes_failed_max) hub_->problem(describe_no_tls(peer_));
        else if (error == errc::address_invalid || error == errc::address_unavailable ||
                 error == errc::host_not_found || error == errc::too_many_open_files)
            hub_->problem("cannot reach node " + std::to_string(peer_.node.value) + " at " + peer_.address + ": " +
                          error.message());
    }

    /// The hello reveals this node's ids, so only the listed key may read it.
    void check_key(std::shared_ptr<stream> connected) {
        handshakes_failed_ = 0;
        if constexpr (secure_streams<ByteStreams>) {
            if (!is_listed(hub_->peers, peer_.node, connected->peer_key())) return give_up(describe_other_key(peer_));
        }
        send_hello(std::move(connected));
    }

    void send_hello(std::shared_ptr<stream> connected) {
        state_ = state::greeting;
        connection_ = std::make_shared<framed_stream<stream>>(std::move(connected), handshake_bytes_max);
        typename framed_stream<stream>::callbacks c;
        c.received = guarded([](dialled_link& l, std::size_t bytes) { l.hub_->count_received(l.channel_, bytes); });
        c.arrived = guarded([](dialled_link& l, frame f) { l.arrived(std::move(f)); });
        c.written = guarded([](dialled_link& l, std::size_t bytes) { l.written(bytes); });
        c.broken = guarded([](dialled_link& l, error_code error) { l.broken(error); });
        connection_->start(std::move(c));
        batch b;
        b.add(frame_type::hello, encode(hello_message{protocol_version, hub_->self, peer_.node, channel_}));
        connection_->write(std::move(b));
    }

    void arrived(frame f) {
        if (state_ == state::up && f.type == frame_type::pong && ping_unanswered_) {
            ping_unanswered_ = false;
            set_timer(std::max(ping_due_, hub_->runtime.now()), [](dialled_link& l) { l.check_alive(); });
        } else if (state_ == state::greeting && f.type == frame_type::welcome) {
            handle_welcome(f.payload);
        } else if (state_ == state::greeting && f.type == frame_type::refusal) {
            handle_refusal(f.payload);
        } else {
            malformed();
        }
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
            else return up(m->from);
        }
        refuse(why);
    }

    void handle_refusal(const shared_bytes& payload) {
        const auto m = decode_refusal(payload.view());
        if (!m) return malformed();
        refuse(*m);
    }

    void refuse(const refusal_message& why) {
        if (hub_->callbacks.removed && proves_removal(why, hub_->self, peer_.node, keyed_)) {
            ++hub_->counters.rejected;
            retry();
            return hub_->callbacks.removed(peer_.node);
        }
        give_up(describe(why, hub_->self, peer_));
        if (why.reason == refusal_reason::wrong_cluster) hub_->another_cluster(peer_.node);
    }

    /// Ends this attempt because one end does not admit the other.
    void give_up(std::string problem) {
        ++hub_->counters.rejected;
        retry();
        hub_->problem(std::move(problem));
    }

    void up(const hello& from) {
        state_ = state::up;
        log_format_ = from.log_format;
        back_off_ = hub_->options.back_off_min;
        ping_unanswered_ = ping_owed_ = false;
        set_timer(hub_->runtime.now() + hub_->options.ping_interval, [](dialled_link& l) { l.check_alive(); });
        ++hub_->counters.connects;
        if (channel_ == channel::bulk) return tell_drained();
        hub_->control_up(peer_.node);
        hub_->callbacks.connected(from);
    }

    // --- connected ---

    /// Writes queued frames. Only one write is in progress at a time; later frames are collected for the next one.
    void write_queued() {
        if (connection_->writing()) return;
        batch b;
        if (std::exchange(ping_owed_, false)) b.add(frame_type::ping);
        while (!queue_.empty() && b.bytes() < hub_->options.write_bytes) {
            b.add(frame_type::data, queue_.pop());
            ++hub_->counters.frames_sent;
        }
        if (!b.empty()) connection_->write(std::move(b));
    }

    void written(std::size_t bytes) {
        hub_->count_sent(channel_, bytes);
        if (state_ != state::up) return;
        // A ping queues behind the data being written, so on a slow link the pong may come too late. Therefore a large
        // completed write also counts as a sign of life: with a dead peer, the socket buffers would soon be full.
        if (bytes >= progress_bytes) silent_since_ = hub_->runtime.now();
        if (connection_->writing()) return;
        queue_.written();
        write_queued();
        tell_drained();
    }

    void tell_drained() {
        if (channel_ == channel::bulk && queue_.take_drained()) hub_->callbacks.drained(peer_.node);
    }

    /// Sends pings, and closes the connection if no pong arrives. A peer that lost power does not
    /// close its connections.
    void check_alive() {
        const auto& o = hub_->options;
        const time_point now = hub_->runtime.now();
        if (!ping_unanswered_) {
            ping_unanswered_ = ping_owed_ = true;
            ping_due_ = now + o.ping_interval;
            silent_since_ = now;
            write_queued();
        } else if (silent_since_ + o.silence_max <= now) {
            return broken(errc::timed_out);
        }
        set_timer(silent_since_ + o.silence_max, [](dialled_link& l) { l.check_alive(); });
    }

    // --- connection failures ---

    void malformed() { broken(errc::corrupt); }

    void broken(error_code error) {
        const bool was_up = is_up();
        const bool foreign = is_malformed(error);
        if (foreign) ++hub_->counters.malformed;
        retry();
        if (foreign)
            hub_->problem("invalid answer from node " + std::to_string(peer_.node.value) + " at " + peer_.address +
                          ": " + error.message() + ". Is another program listening there?");
        if (was_up && channel_ == channel::control && !hub_->stopped) hub_->callbacks.disconnected(peer_.node);
    }

    /// Closes the connection, if any, and dials again after a delay.
    void retry() {
        drop_connection();
        state_ = state::waiting;
        ++attempt_;
        const auto most = static_cast<std::uint64_t>(back_off_.count());
        const auto wait = duration(static_cast<duration::rep>(most / 2 + hub_->runtime.random() % (most / 2 + 1)));
        back_off_ = std::min(back_off_ * 2, hub_->options.back_off_max);
        set_timer(hub_->runtime.now() + wait, [](dialled_link& l) { l.dial(); });
    }

    void drop_connection() {
        if (const auto old = std::exchange(connection_, nullptr)) old->close();
        hub_->counters.frames_dropped += queue_.clear();
    }

    static constexpr std::size_t progress_bytes = 64 * 1024;
    /// A peer that stops can end one TLS handshake. This many failures in a row are reported.
    static constexpr std::size_t handshakes_failed_max = 3;

    std::shared_ptr<hub<Runtime>> hub_;
    ByteStreams& streams_;
    peer_address peer_;
    bool keyed_;
    std::shared_ptr<dialled_link> control_;  ///< nullptr if this is the control link
    const channel channel_;
    timer<Runtime> timer_;
    duration back_off_;
    state state_ = state::waiting;
    bool wanted_ = false;
    std::uint8_t log_format_ = first_log_format;  ///< from the peer's welcome
    std::size_t handshakes_failed_ = 0;
    std::uint64_t attempt_ = 0;  ///< callbacks of earlier attempts are ignored
    std::shared_ptr<framed_stream<stream>> connection_;

    send_queue queue_;

    time_point ping_due_{};
    time_point silent_since_{};
    bool ping_owed_ = false;  ///< the next write includes a ping
    bool ping_unanswered_ = false;
};

}  // namespace lockstep::framing
