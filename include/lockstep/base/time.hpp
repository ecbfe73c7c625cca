// Time points of a monotonic clock. Only a `runtime` can read the clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace lockstep {

using duration = std::chrono::nanoseconds;

/// The clock type of time_point. It has no now(): code that depends on the time must receive it as an argument.
struct runtime_clock {
    using rep = std::chrono::nanoseconds::rep;
    using period = std::chrono::nanoseconds::period;
    using duration = std::chrono::nanoseconds;
    using time_point = std::chrono::time_point<runtime_clock, std::chrono::nanoseconds>;
    static constexpr bool is_steady = true;
};

using time_point = runtime_clock::time_point;

/// Later than any deadline.
inline constexpr time_point never = time_point::max();

/// The time at which `timeout` ends. duration::max() never ends.
constexpr time_point deadline_after(time_point now, duration timeout) noexcept {
    return timeout >= never - std::max(now, time_point{}) ? never : now + timeout;
}

/// The first whole multiple of `interval` after `time`. Periodic timers that use it wake their process together.
constexpr time_point next_multiple(time_point time, duration interval) noexcept {
    const duration past = time.time_since_epoch() % interval;
    return time - past + (past < duration::zero() ? duration::zero() : interval);
}

}  // namespace lockstep
