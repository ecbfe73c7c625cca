// Calculates how long a leader may answer reads without asking a quorum.
//
// A node that answers a heartbeat elects no other leader for the shortest election timeout, measured by its own clock.
// So a lease starts when the heartbeat round was sent. It lasts for that timeout, shortened by the possible clock
// drift. This file keeps the times; the core decides. Source: Ongaro 6.4.1.
#pragma once

#include <lockstep/base/time.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>

namespace lockstep::raft {

/// The part of `promised` that is safe if each clock may run up to `drift_ppm` millionths too fast or too slow.
/// Precondition: drift_ppm < 1'000'000.
constexpr duration lease_length(duration promised, std::uint32_t drift_ppm) noexcept {
    constexpr std::int64_t whole = 1'000'000;
    return duration(promised.count() / (whole + drift_ppm) * (whole - drift_ppm));
}

class round_times {
public:
    /// The number of rounds kept. Forgetting the oldest only shortens a lease.
    static constexpr std::size_t kept_max = 64;

    void clear() noexcept { times_.clear(); }

    /// Records when `round` was sent. Round numbers increase. A round sent less than `apart` after the last recorded
    /// one is not recorded: its lease starts at the time of that earlier round.
    void began(std::uint64_t round, time_point at, duration apart) {
        if (!times_.empty() && at - times_.back().at < apart) return;
        if (times_.size() == kept_max) times_.pop_front();
        times_.push_back({round, at});
    }

    /// Returns when the lease ends if a quorum has answered `round`, or time_point::min() if the round is unknown.
    time_point lease_end(std::uint64_t round, duration length) const noexcept {
        for (std::size_t i = times_.size(); i-- > 0;)
            if (times_[i].round <= round) return times_[i].at + length;
        return time_point::min();
    }

private:
    struct time_of {
        std::uint64_t round;
        time_point at;
    };
    std::deque<time_of> times_;
};

}  // namespace lockstep::raft
