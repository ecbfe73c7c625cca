// A connection that has passed its handshake, at either end: its queue of frames, its pings and its round trip.
#pragma once

#include <lockstep/base/endian.hpp>
#include <lockstep/transport/framed_stream.hpp>
#include <lockstep/transport/hub.hpp>
#include <lockstep/transport/send_queue.hpp>
#include <lockstep/transport/send_window.hpp>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

namespace lockstep::framing {

/// Both ends send data and pings.
///
/// At rest, a connection is pinged only after a silence. Each ping is answered, so the peer need not know of the rest.
/// The urgent connection is the one that notices soon if the peer is gone.
///
/// The link that owns the connection passes its events on, and keeps the conversation alive during each such call.
template <class Runtime, class Stream>
class conversation {
public:
    /// `silent` is called if the peer sends nothing for too long: a peer that lost power closes no connections.
    conversation(hub<Runtime>& h, std::shared_ptr<framed_stream<Stream>> connection, const link_ends& ends,
                 unique_function<void()> silent)
        : hub_(h), connection_(std::move(connection)), ends_(ends), silent_(std::move(silent)), timer_(h.runtime),
          queue_(h.queue_bytes_max(ends.peer.node, ends.on), h.options.queue_frames_max), heard_at_(now()),
          ping_at_(now()), rests_(h.resting.contains(ends.peer.node)) {
        connection_->set_payload_max(h.frame_bytes_max(ends.peer.node));
        set_timer();
    }

    const link_ends& ends() const noexcept { return ends_; }
    std::size_t queued_bytes() const noexcept { return queue_.bytes(); }
    time_point arriving_at() const noexcept { return connection_->is_within_frame() ? heard_at_ : continued_at_; }
    /// The shortest of the last samples, so that one pause of a process does not count. 0 without a sample.
    duration round_trip() const { return std::ranges::min(samples_); }

    void add_sample(duration round_trip) {
        if (samples_taken_ == 0) samples_.fill(round_trip);
        samples_[samples_taken_++ % samples_.size()] = round_trip;
    }

    /// Returns false if there is no room.
    bool send(shared_bytes payload) {
        if (!queue_.push(std::move(payload))) return false;
        write_queued();
        return true;
    }

    /// How many more bytes would arrive soon. The first call starts the probes.
    std::size_t room() {
        if (!window_) window_.emplace();
        const std::size_t unused = window_->room(now());
        return unused - std::min(unused, queue_.waiting_bytes());
    }

    /// Whether the peer has answered a ping that was sent after the first call with this `run`. Other bytes would prove
    /// nothing: a dead process may have sent them.
    bool runs_beside(std::uint64_t run) {
        if (std::exchange(other_run_, run) != run) other_run_seen_at_ = now();
        ping_owed_ = true;
        write_queued();
        return answered_ping_at_ > other_run_seen_at_;
    }

    void set_resting(bool rests) {
        if (rests == rests_) return;
        if (!rests) excused_until_ = std::min(now(), quiet_until()) - hub_.options.ping_interval;
        rests_ = rests;
        set_timer();
    }

    /// Ends the connection unless the peer answers soon. Does nothing unless it rests.
    void doubt() {
        if (!rests_) return;
        answer_by_ = std::min(answer_by_, now() + hub_.options.ping_interval + 2 * round_trip());
        ping_owed_ = true;
        write_queued();
        set_timer();
    }

    /// Drops the queue. The owner closes the connection.
    void end() {
        timer_.stop();
        hub_.counters.frames_dropped += queue_.clear();
    }

    /// Asserts that nothing waits, or takes room, without a write in progress. Only the end of a write starts the next.
    void check_invariants() const {
        queue_.check_invariants();
        if (connection_->writing()) return;
        LOCKSTEP_ASSERT(queue_.empty() && queue_.bytes() == 0);
        LOCKSTEP_ASSERT(!ping_owed_ && !pong_owed_);
    }

    // --- events of the connection ---

    void received() {
        heard_at_ = now();
        answer_by_ = never;
        if (connection_->is_within_frame()) continued_at_ = heard_at_;
    }

    /// Returns false if the peer may not send this frame.
    bool arrived(frame f) {
        if (f.type == frame_type::pong) return take_pong(f.payload);
        if (f.type == frame_type::ping) return take_ping(std::move(f.payload));
        if (f.type != frame_type::data) return false;
        ++hub_.counters.frames_received;
        hub_.callbacks.frame(ends_.peer.node, ends_.on, std::move(f.payload));
        return true;
    }

    void written() {
        if (connection_->writing()) return;
        queue_.written();
        write_queued();
        if (ends_.on == channel::bulk && queue_.take_drained()) hub_.drained(ends_.peer.node);
    }

private:
    static constexpr std::size_t stamp_bytes = 8;
    // At rest, in ping intervals:
    static constexpr int urgent_quiet_pings = 2;  ///< the silence before a ping on the urgent connection
    static constexpr int other_quiet_pings = 24;  ///< on the others, which routers must not forget
    static constexpr int sample_pings = 10;       ///< between two samples of the round trip

    time_point now() const { return hub_.runtime.now(); }

    /// Only one write is in progress at a time; later frames are collected for the next one.
    void write_queued() {
        if (connection_->writing()) return;
        batch b;
        if (pong_owed_) b.add(frame_type::pong, *std::exchange(pong_owed_, std::nullopt));
        if (std::exchange(ping_owed_, false)) b.add(frame_type::ping, stamp());
        probe_if_due(b);
        const bool may_wait = !queue_.empty() && ends_.on != channel::urgent;
        while (!queue_.empty() && b.bytes() < hub_.options.write_bytes) {
            if (window_) window_->add_written(queue_.front().size(), now());
            b.add(frame_type::data, queue_.pop());
            ++hub_.counters.frames_sent;
            probe_if_due(b);
        }
        if (!b.empty()) write(std::move(b), may_wait);
    }

    void write(batch b, bool may_wait) {
        upload_pacer<Runtime>& pacer = hub_.pacer;
        if (pacer.is_limited() && may_wait)
            return connection_->write(std::move(b), [&pacer, on = ends_.on](std::size_t bytes, auto write_piece) {
                pacer.request(on, bytes, std::move(write_piece));
            });
        if (pacer.is_limited()) pacer.add_unpaced(b.bytes());
        connection_->write(std::move(b));
    }

    void probe_if_due(batch& b) {
        if (!window_ || !window_->needs_probe(now())) return;
        window_->add_probe(now());
        b.add(frame_type::ping, stamp());
    }

    /// The payload of a ping, which its pong repeats.
    shared_bytes stamp() const {
        byte_buffer bytes(stamp_bytes);
        store_le(bytes.data(), static_cast<std::uint64_t>(now().time_since_epoch().count()));
        return shared_bytes(std::move(bytes));
    }

    bool take_ping(shared_bytes payload) {
        if (payload.size() != stamp_bytes) return false;
        pong_owed_ = std::move(payload);
        write_queued();
        return true;
    }

    bool take_pong(const shared_bytes& payload) {
        if (payload.size() != stamp_bytes) return false;
        const auto ticks = static_cast<std::uint64_t>(now().time_since_epoch().count());
        const duration age(static_cast<duration::rep>(ticks - load_le<std::uint64_t>(payload.view().data())));
        if (age >= duration::zero()) answered_ping_at_ = now() - age;
        add_sample(std::clamp(age, duration::zero(), hub_.options.silence_max));
        if (window_) {
            window_->confirm(answered_ping_at_, now(), hub_.round_trip_to(ends_.peer.node));
            write_queued();  // a smaller window may need a probe
        }
        return true;
    }

    /// When a silence at rest calls for a ping. The acceptor waits longer, so that one ping serves both ends.
    time_point quiet_until() const {
        const int pings = ends_.on == channel::urgent ? urgent_quiet_pings : other_quiet_pings;
        const duration interval = hub_.options.ping_interval;
        return next_multiple(heard_at_ + (ends_.is_dialled ? pings : pings + 1) * interval, interval);
    }
    time_point ping_due_at() const {
        if (!rests_) return ping_at_;
        const time_point due = std::max(ping_at_, quiet_until());
        if (ends_.on != channel::urgent) return due;
        return std::min(due, ping_at_ + sample_pings * hub_.options.ping_interval);
    }
    /// A ping at rest has as long for its answer as any other.
    time_point given_up_at() const {
        const time_point silent_since =
            rests_ ? quiet_until() - hub_.options.ping_interval : std::max(heard_at_, excused_until_);
        return std::min(answer_by_, silent_since + hub_.options.silence_max + 2 * round_trip());
    }

    void set_timer() {
        timer_.set(std::min(ping_due_at(), given_up_at()), [this] { keep_alive(); });
    }

    void keep_alive() {
        if (given_up_at() <= now()) return std::exchange(silent_, {})();  // which may destroy this object
        if (ping_due_at() <= now()) {
            const duration interval = hub_.options.ping_interval;
            ping_at_ = rests_ ? next_multiple(now(), interval) : now() + interval;
            ping_owed_ = true;
            write_queued();
        }
        set_timer();
    }

    hub<Runtime>& hub_;
    std::shared_ptr<framed_stream<Stream>> connection_;
    link_ends ends_;
    unique_function<void()> silent_;
    timer<Runtime> timer_;
    send_queue queue_;
    std::optional<send_window> window_;  ///< only for a sender that asks for room()

    time_point heard_at_;
    time_point continued_at_{};  ///< when bytes last continued a frame
    time_point ping_at_;
    bool rests_;
    time_point excused_until_{};    ///< the silence of the last rest does not count
    time_point answer_by_ = never;  ///< see doubt()
    bool ping_owed_ = false;
    std::optional<shared_bytes> pong_owed_;
    time_point answered_ping_at_{};  ///< when the last ping was sent that has got its pong
    std::optional<std::uint64_t> other_run_;
    time_point other_run_seen_at_{};
    std::array<duration, 3> samples_{};
    std::size_t samples_taken_ = 0;
};

}  // namespace lockstep::framing
