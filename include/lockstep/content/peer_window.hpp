// How many bytes of chunks to have requested from one peer: twice what its link holds, as its answers show. Less would
// leave the link idle. More would wait in the network's queues, and delay every other message. No I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace lockstep::content {

/// A link holds its rate times its latency. The latency is the response time of a query that had no other before it.
/// The rate comes from the gaps between answers, without the time in which an answer could not have come yet. A window
/// that has become too small for the link leaves single queries, which measure the latency anew.
class peer_window {
public:
    static constexpr std::uint64_t initial_bytes = chunk_bytes_max;
    static constexpr std::uint64_t bytes_max = 8 << 20;

    /// What answered() needs to know of a query.
    struct request {
        time_point at;
        std::uint64_t bytes = 0;
        std::uint64_t bytes_before = 0;  ///< of the queries that were unanswered at that time
    };

    std::uint64_t bytes() const noexcept { return bytes_; }
    std::uint64_t requested() const noexcept { return requested_; }
    /// The initial window admits a second query also behind the largest chunk. A single query would measure no rate.
    bool has_room() const noexcept { return requested_ <= bytes_; }
    /// The size for the next query. The first one is small, because it measures the latency.
    std::uint64_t query_bytes() const noexcept {
        return requested_ == 0 ? query_bytes_min : std::max(query_bytes_min, bytes_ / 4);
    }

    /// Bytes a second. Empty unless the recent answers had `bytes_min`, and kept the link busy for long enough to tell.
    std::optional<std::uint64_t> rate(std::uint64_t bytes_min) const noexcept {
        if (recent_bytes_ < bytes_min || recent_time_ < rate_time_min) return std::nullopt;
        return recent_bytes_ * 1'000'000 / microseconds(recent_time_);
    }
    /// Call if the link may have changed. The window starts again from its initial size.
    void forget_rate() noexcept {
        bytes_ = initial_bytes;
        recent_bytes_ = 0;
        recent_time_ = {};
    }

    /// The transport's measurement; 0 if it has none. It limits the latency, which may include a connection's setup.
    void set_round_trip(duration round_trip) noexcept { round_trip_ = round_trip; }

    request asked(std::uint64_t size, time_point now) noexcept {
        const request made{now, size, requested_};
        requested_ += size;
        return made;
    }
    void given_up(const request& r) noexcept { requested_ -= r.bytes; }
    /// `received` is the size of the chunks in the answer.
    void answered(const request& r, std::uint64_t received, time_point now) noexcept {
        requested_ -= r.bytes;
        latency_ = r.bytes_before == 0 ? now - r.at : std::min(latency_, now - r.at);
        const time_point began = std::max(answered_at_, r.at + latency());
        answered_at_ = now;
        if (received == 0) return;
        if (r.bytes_before != 0) {
            recent_bytes_ += received - recent_bytes_ / recent_answers;
            recent_time_ += std::max(now - began, duration::zero()) - recent_time_ / recent_answers;
        }
        if (recent_bytes_ == 0) return;
        const std::uint64_t held =
            recent_bytes_ * microseconds(std::max(latency(), latency_min)) / (microseconds(recent_time_) + 1);
        // Answers that a busy node reads in one go look faster than the link is. So growth needs a window in use.
        bytes_ = std::min({2 * held, std::max(bytes_, growth_max * (r.bytes_before + r.bytes)), bytes_max});
    }

private:
    static constexpr std::uint64_t query_bytes_min = 32 << 10;
    static constexpr unsigned growth_max = 8;      ///< factor per round trip
    static constexpr unsigned recent_answers = 8;  ///< the rate is an average over about this many
    /// On a short link, the window must also bridge the pauses of both nodes.
    static constexpr duration latency_min = std::chrono::milliseconds(50);
    static constexpr duration rate_time_min = 2 * latency_min;
    /// What the latency may add to the round trip, for reading and sending a chunk.
    static constexpr duration serving_max = std::chrono::milliseconds(500);

    static std::uint64_t microseconds(duration d) noexcept { return static_cast<std::uint64_t>(d.count() / 1000); }
    duration latency() const noexcept {
        return round_trip_ == duration::zero() ? latency_ : std::min(latency_, round_trip_ + serving_max);
    }

    std::uint64_t bytes_ = initial_bytes;
    std::uint64_t requested_ = 0;  ///< bytes of the unanswered queries
    duration round_trip_{};
    duration latency_ = std::chrono::seconds(1);
    time_point answered_at_{};
    std::uint64_t recent_bytes_ = 0;
    duration recent_time_{};  ///< how long the link took for recent_bytes_
};

}  // namespace lockstep::content
