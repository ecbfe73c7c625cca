// Limits the bytes on their way to a peer to those that the link delivers in a short time. No I/O.
//
// A finished write says little, since the buffers of kernels and proxies hold megabytes. So a ping follows the data as
// a *probe*. Its pong confirms all earlier bytes, and shows how long they took.
#pragma once

#include <lockstep/base/time.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

namespace lockstep::framing {

class send_window {
public:
    /// A full window is confirmed within about this time and two round trips.
    static constexpr duration delay = std::chrono::milliseconds(200);
    /// The window without a recent measurement.
    static constexpr std::size_t initial_bytes = 512u << 10;
    /// Added to each measurement. A pong waits behind the data of the other direction, and this evens out their shares.
    static constexpr std::size_t bytes_min = 32u << 10;
    static constexpr std::size_t bytes_max = 256u << 20;

    /// How many more bytes may be written.
    std::size_t room(time_point now) const { return size(now) - std::min(size(now), unconfirmed()); }

    void add_written(std::size_t bytes, time_point now) {
        written_ += bytes;
        written_at_ = now;
    }

    /// A full window always has a probe on its way, or needs one.
    bool needs_probe(time_point now) const {
        if (written_ == last_.end || probes_.size() >= probes_max) return false;
        return written_ - last_.end >= size(now) / probes_per_window || now >= last_.sent_at + probe_interval;
    }
    void add_probe(time_point now) {
        // Bytes from before a pause may have arrived long ago, and would make the link look fast.
        if (probes_.empty() && now >= written_at_ + probe_interval) before_pause_ = written_;
        last_ = {now, written_, written_ - std::max(confirmed_, before_pause_)};
        probes_.push_back(last_);
    }

    /// Takes the pong of the ping that was sent at `sent_at`. It also answers all earlier pings.
    void confirm(time_point sent_at, time_point now, duration round_trip) {
        for (; !probes_.empty() && probes_.front().sent_at <= sent_at; probes_.pop_front()) {
            confirmed_ = probes_.front().end;
            measure(probes_.front(), now, delay + 2 * round_trip);
        }
    }

private:
    static constexpr std::size_t probes_per_window = 4;
    static constexpr std::size_t probes_max = 256;
    /// Keeps a trickle of bytes from adding up, and passing for a quick burst.
    static constexpr duration probe_interval = std::chrono::milliseconds(50);
    /// A traffic shaper lets a short burst pass at full speed. So a measurement vouches only for this multiple.
    static constexpr int growth_max = 8;
    static constexpr duration measurement_lifetime = std::chrono::seconds(10);

    struct probe {
        time_point sent_at{};
        std::uint64_t end = 0;          ///< the bytes that were written before it
        std::uint64_t bytes_ahead = 0;  ///< those among them that were on their way
    };

    std::size_t unconfirmed() const { return static_cast<std::size_t>(written_ - confirmed_); }
    std::size_t size(time_point now) const { return now < expires_at_ ? measured_bytes_ : initial_bytes; }

    void measure(const probe& answered, time_point now, duration allowed) {
        const duration taken = std::max(now - answered.sent_at, allowed / growth_max);
        const auto percent = static_cast<std::uint64_t>(100 * allowed / taken);
        const auto fits = std::min<std::uint64_t>(bytes_min + answered.bytes_ahead * percent / 100, bytes_max);
        if (taken <= allowed && fits < size(now)) return;  // the sender had too little to test the link
        measured_bytes_ = static_cast<std::size_t>(fits);
        expires_at_ = now + taken + measurement_lifetime;
    }

    std::uint64_t written_ = 0;
    std::uint64_t confirmed_ = 0;
    std::uint64_t before_pause_ = 0;
    time_point written_at_{};
    std::deque<probe> probes_;  ///< the unanswered ones, oldest first
    probe last_;
    std::size_t measured_bytes_ = initial_bytes;
    time_point expires_at_{};
};

}  // namespace lockstep::framing
