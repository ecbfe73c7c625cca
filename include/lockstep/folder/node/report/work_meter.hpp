// Turns readings of what is left to do into the size, the share and the time left of one piece of work. A piece lasts
// until nothing is left, and grows if more is added meanwhile. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/node/report/recent_rate.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace lockstep::detail {

/// `a` − `b`, or 0 if that is negative.
constexpr std::uint64_t excess(std::uint64_t a, std::uint64_t b) noexcept { return a - std::min(a, b); }

/// All in bytes.
struct work_reading {
    std::uint64_t left = 0;
    std::int64_t finished = 0;  ///< a counter from any origin, which grows as `left` shrinks
    // A node may receive for an hour before it writes the first file. So bytes that have arrived count as done too.
    std::uint64_t received = 0;  ///< a counter of all that the node has received
    std::uint64_t awaited = 0;   ///< at least this much of `left` has not arrived
    std::uint64_t arriving = 0;  ///< except for up to this much, in a message that is not complete yet
};

class work_meter {
public:
    /// Shorter work is an ordinary edit on its way.
    static constexpr duration long_after = std::chrono::milliseconds(1500);

    void read(const work_reading& reading, time_point now) {
        if (reading.left == 0) {
            work_.reset();
            at_rest_ = reading;
            return;
        }
        if (!work_) work_ = piece{.began = now, .finished_before = std::min(at_rest_.finished, reading.finished)};
        piece& work = *work_;
        const auto finished =
            static_cast<std::uint64_t>(std::max<std::int64_t>(0, reading.finished - work.finished_before));
        work.bytes = std::max(work.bytes, finished + reading.left);
        const std::uint64_t absent = excess(reading.awaited, reading.arriving);
        const std::uint64_t arrived = std::min(excess(reading.received, at_rest_.received), excess(work.bytes, absent));
        work.done = std::max({work.done, work.bytes - reading.left, arrived});
        work.of_done.add(work.done, now);
        work.of_finished.add(work.bytes - reading.left, now);
        work.last = reading;
        work.is_long = now - work.began >= long_after;
    }

    /// Nothing unless long work is under way.
    std::optional<work_status> status(work_kind kind) const {
        if (!work_ || !work_->is_long) return std::nullopt;
        // Once all has arrived, the disk sets the pace, and no longer the link.
        const bool arrives = work_->last.awaited != 0;
        work_status out{.kind = kind, .bytes = work_->bytes, .done = work_->done};
        out.rate = (arrives ? work_->of_done : work_->of_finished).rate();
        if (out.rate != 0) out.left_ms = (arrives ? work_->bytes - work_->done : work_->last.left) * 1000 / out.rate;
        return out;
    }

private:
    struct piece {
        time_point began;
        std::int64_t finished_before = 0;
        std::uint64_t bytes = 0;
        std::uint64_t done = 0;
        recent_rate of_done{};
        recent_rate of_finished{};
        work_reading last{};
        bool is_long = false;
    };

    std::optional<piece> work_;
    work_reading at_rest_;  ///< the last reading without work
};

}  // namespace lockstep::detail
