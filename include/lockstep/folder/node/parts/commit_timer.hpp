// Measures the time from proposing an edit to applying it. Reads no clock: callers pass the time in.
#pragma once

#include <lockstep/base/duration_histogram.hpp>
#include <lockstep/base/time.hpp>

#include <cstdint>
#include <deque>
#include <utility>

namespace lockstep {

/// Holds one time for each undecided command.
class commit_timer {
public:
    void proposed(std::uint64_t sequence, time_point now) { waiting_.emplace_back(sequence, now); }

    /// Earlier commands that still wait were decided in a snapshot, or are no edits. They are not measured.
    void decided(std::uint64_t sequence, time_point now) {
        while (!waiting_.empty() && waiting_.front().first < sequence) waiting_.pop_front();
        if (waiting_.empty() || waiting_.front().first != sequence) return;
        durations_.add(now - waiting_.front().second);
        waiting_.pop_front();
    }

    const duration_histogram& durations() const noexcept { return durations_; }

private:
    std::deque<std::pair<std::uint64_t, time_point>> waiting_;  ///< in the order of their sequence numbers
    duration_histogram durations_;
};

}  // namespace lockstep
