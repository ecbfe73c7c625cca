// Limits the bytes of a node's undecided edits to what the cluster decides in a short time. Edits are decided in the
// order of their proposal, so a save can overtake a copy only while the copy's files are not proposed yet. Reads no clock.
#pragma once

#include <lockstep/base/time.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

namespace lockstep::detail {

/// Each decision is a measurement: the bytes up to that edit took that long. A long link or a slow disk delays even a
/// lone edit, and a smaller window would not help against that. So the allowed time grows with that latency.
class proposal_window {
public:
    /// A full window is decided within about this time and twice the latency.
    static constexpr duration delay = std::chrono::milliseconds(400);
    /// Also the size after a rest, since the link may have changed.
    static constexpr std::size_t bytes_min = 128 << 10;

    /// Precondition: `sequence` is higher than in all earlier calls.
    void proposed(std::uint64_t sequence, std::size_t bytes, time_point now) {
        if (has_rested(now)) bytes_ = bytes_min;
        if (undecided_.empty()) {
            is_probing_ = is_late();
            in_time_at_ = now;
        }
        undecided_.push_back({sequence, now, bytes, undecided_bytes_});
        undecided_bytes_ += bytes;
    }

    /// Call when all commands up to `sequence` are decided.
    void decided(std::uint64_t sequence, time_point now) {
        for (; !undecided_.empty() && undecided_.front().sequence <= sequence; undecided_.pop_front()) {
            undecided_bytes_ -= undecided_.front().bytes;
            measure(undecided_.front(), now);
            decided_at_ = now;
        }
    }

    /// Positive. An edit may be proposed while fewer bytes are undecided.
    std::size_t bytes_max(time_point now) const noexcept {
        // The latency may have risen. Only an edit with none before it can show that, so let the window run empty.
        if (!undecided_.empty() && is_late()) return 1;
        return has_rested(now) || is_late() || is_probing_ ? bytes_min : bytes_;
    }

private:
    /// A traffic shaper lets a short burst pass at full speed. So a measurement vouches only for this multiple.
    static constexpr int growth_max = 8;
    static constexpr duration rest = std::chrono::seconds(3);
    static constexpr duration late_max = std::chrono::seconds(2);

    struct edit {
        std::uint64_t sequence = 0;
        time_point at;
        std::size_t bytes = 0;
        std::size_t bytes_before = 0;  ///< of the edits that were undecided at that time
    };

    bool is_late() const noexcept { return decided_at_ - in_time_at_ > late_max; }
    bool has_rested(time_point now) const noexcept { return undecided_.empty() && now - decided_at_ >= rest; }

    void measure(const edit& e, time_point now) {
        const duration taken = now - e.at;
        // Later edits may have shared its message, and then it has waited for their bytes too. If that all counted as
        // latency, each window would justify a larger one.
        const bool was_alone = undecided_bytes_ <= 2 * bytes_min;
        if (e.bytes_before != 0) latency_ = std::min(latency_, taken);
        else latency_ = was_alone ? taken : std::min(taken, std::max(latency_, delay / 2));
        is_probing_ = false;
        const duration allowed = delay + 2 * latency_;
        const auto percent = static_cast<std::uint64_t>(100 * allowed / std::max(taken, allowed / growth_max));
        const std::uint64_t bytes = e.bytes_before + e.bytes;
        const auto fits = static_cast<std::size_t>(std::min<std::uint64_t>(bytes * percent / 100, SIZE_MAX));
        if (taken <= allowed || bytes < bytes_min / 2) in_time_at_ = now;
        // An edit in time may have had too few before it to test the link. And one pause of a busy node proves nothing.
        const bool is_too_large = now - in_time_at_ > late_max / 2;
        bytes_ = std::max(fits, is_too_large ? bytes_min : bytes_);
    }

    std::deque<edit> undecided_;
    std::size_t undecided_bytes_ = 0;
    std::size_t bytes_ = bytes_min;
    duration latency_{};       ///< of the last edit that had no bytes before it, unless a later one was quicker
    bool is_probing_ = false;  ///< the window has run empty, and stays small until the next decision
    time_point decided_at_{};
    time_point in_time_at_{};  ///< when the window was last not to blame for a delay
};

}  // namespace lockstep::detail
