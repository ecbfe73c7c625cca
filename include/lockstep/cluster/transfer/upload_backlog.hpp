// What a node with an upload limit has begun to send to all its peers, and what some of them still lack. A peer on a
// slow link must not hold up the others. So each item is forgotten once it has had its time at a given rate. Reads no
// clock.
#pragma once

#include <lockstep/base/time.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>

namespace lockstep::detail {

class upload_backlog {
public:
    /// Items may be late by `tolerance` in all, which early ones earn back.
    explicit upload_backlog(duration tolerance = {}) : tolerance_(tolerance) {}

    /// Precondition: `key` is higher than in all earlier calls.
    void add(std::uint64_t key, std::uint64_t bytes, time_point now) {
        if (items_.empty()) first_since_ = now + tolerance_;
        items_.emplace(key, bytes);
        bytes_ += bytes;
    }

    /// Forgets the oldest items, as far as `has_arrived(key)` is true or their time is over, which calls
    /// `too_late(key)`. Precondition: the rate is not 0.
    template <class HasArrived, class TooLate>
    void drain(std::uint64_t bytes_per_second, time_point now, HasArrived has_arrived, TooLate too_late) {
        for (; !items_.empty(); items_.erase(items_.begin())) {
            const auto [key, bytes] = *items_.begin();
            const std::chrono::microseconds takes(static_cast<std::int64_t>(bytes * 1'000'000 / bytes_per_second));
            if (!has_arrived(key)) {
                if (now < first_since_ + takes) return;
                too_late(key);
            }
            first_since_ = std::min(first_since_ + takes, now + tolerance_);
            bytes_ -= bytes;
        }
    }

    bool empty() const noexcept { return items_.empty(); }
    bool contains(std::uint64_t key) const { return items_.contains(key); }
    std::uint64_t bytes() const noexcept { return bytes_; }

private:
    duration tolerance_;
    std::map<std::uint64_t, std::uint64_t> items_;  ///< their sizes
    std::uint64_t bytes_ = 0;
    time_point first_since_{};  ///< when the time of the oldest item began
};

}  // namespace lockstep::detail
