// The pending timers of one group, and when they need its host to wake. Reads no clock.
//
// Distant timers wake on a grid. So the heartbeats of many groups share a wake-up, and a bundle on the network.
#pragma once

#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace lockstep::detail {

class group_timers {
public:
    static constexpr duration grid = std::chrono::milliseconds(10);
    static constexpr duration distant_from = 5 * grid;

    timer_id add(time_point now, time_point at, task f) {
        const bool is_distant = at >= now + distant_from && at < never - grid;
        const time_point wake = is_distant ? at + (grid - at.time_since_epoch() % grid) : at;
        timers_.emplace(key(at, ++newest_), timer{wake, std::move(f)});
        due_.emplace(newest_, at);
        return newest_;
    }
    /// Returns the timer's task, or an empty one.
    task remove(timer_id id) {
        const auto due = due_.extract(id);
        return due ? std::move(timers_.extract(key(due.mapped(), id)).mapped().run) : task();
    }
    /// Removes the first timer if it is due, and is not newer than `last`.
    task take_due(time_point now, timer_id last) {
        if (timers_.empty()) return {};
        const auto [at, id] = timers_.begin()->first;
        return at <= now && id <= last ? remove(id) : task();
    }

    timer_id newest() const noexcept { return newest_; }
    time_point next_wake() const {
        time_point wake = never;
        for (auto next = timers_.begin(); next != timers_.end() && next->first.first < wake; ++next)
            wake = std::min(wake, next->second.wake);
        return wake;
    }

private:
    using key = std::pair<time_point, timer_id>;
    struct timer {
        time_point wake;
        task run;
    };

    std::map<key, timer> timers_;
    std::map<timer_id, time_point> due_;
    timer_id newest_ = 0;
};

}  // namespace lockstep::detail
