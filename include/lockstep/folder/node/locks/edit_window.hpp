// Limits a node's undecided edits by time while the cluster has locks, because a renewal waits behind the edits of all
// nodes. Reads no clock.
//
// The limit is about the number of bytes that were decided within the allowed delay. By Little's law, that many take
// about that long. While commits are quicker, the limit doubles with each round trip.
#pragma once

#include <lockstep/base/time.hpp>

#include <chrono>
#include <cstddef>
#include <limits>
#include <optional>

namespace lockstep {

class edit_window {
public:
    static constexpr std::size_t bytes_min = 32 << 10;
    /// A lock_lease bears renewals that take a quarter of the ttl.
    static constexpr int delays_per_ttl = 12;

    void decided(std::size_t bytes) noexcept { new_bytes_ += static_cast<double>(bytes); }

    /// Call when time has passed, with the shortest ttl of all requests for locks.
    void turn(std::optional<duration> ttl, time_point now) noexcept {
        const std::chrono::duration<double> delay = ttl.value_or(duration::zero()) / delays_per_ttl;
        const auto weight = [&](time_point since) { return ttl ? delay / (delay + (now - since)) : 0; };
        // A batch is decided at once, but has travelled since the batch before. At its full weight, each batch would
        // allow a larger one.
        recent_bytes_ = recent_bytes_ * weight(turned_at_) + new_bytes_ * weight(decided_at_);
        if (new_bytes_ > 0) decided_at_ = now;
        new_bytes_ = 0;
        is_limited_ = ttl.has_value();
        turned_at_ = now;
    }

    std::size_t bytes_max() const noexcept {
        if (!is_limited_) return std::numeric_limits<std::size_t>::max();
        return bytes_min + static_cast<std::size_t>(recent_bytes_);
    }

private:
    double recent_bytes_ = 0;  ///< decided bytes, which count less as they age
    double new_bytes_ = 0;     ///< decided since the last turn
    time_point decided_at_{};
    time_point turned_at_{};
    bool is_limited_ = false;
};

}  // namespace lockstep
