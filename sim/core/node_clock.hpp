// The clocks of one machine. The monotonic clock can drift and stall, but never goes back. The wall clock adds an
// offset, which can be stepped in either direction. Integer arithmetic keeps timer deadlines exact to the nanosecond.
#pragma once

#include <sim/core/world.hpp>

#include <algorithm>

namespace lockstep::sim {

struct clock_options {
    std::int64_t offset_ns = 0;  ///< offset of the wall clock
    std::int32_t drift_ppm = 0;  ///< gain over world time, in parts per million; must exceed -1,000,000
};

struct clock_counts {
    std::uint64_t drifts = 0;
    std::uint64_t steps = 0;
    std::uint64_t stalls = 0;
};

class node_clock {
public:
    explicit node_clock(world& w, clock_options options = {}) : world_(w), options_(options) { check_drift(); }
    node_clock(const node_clock&) = delete;
    node_clock& operator=(const node_clock&) = delete;

    /// The monotonic clock.
    time_point now() const noexcept { return shows(world_.now()); }
    std::int64_t wall_ns() const noexcept {
        return world::epoch_ns + now().time_since_epoch().count() + options_.offset_ns;
    }
    /// Returns the world time at which the monotonic clock reaches `local`, assuming that its rate does not change.
    time_point when(time_point local) const noexcept {
        __extension__ using wide = __int128;
        if (local == never) return never;
        if (local <= now()) return world_.now();
        const wide ahead = static_cast<wide>((local - shown_).count()) * million;
        const wide ns = (ahead + rate() - 1) / rate();
        if (ns > (never - since_).count()) return never;
        return since_ + duration(static_cast<duration::rep>(ns));
    }

    // Timers must be rescheduled after set_drift() and stall(); see sim_runtime::clock_changed.
    void set_drift(std::int32_t ppm) {
        settle();
        options_.drift_ppm = ppm;
        check_drift();
        ++counts_.drifts;
    }
    /// Stops the clock for `time`, as on a suspended machine. It then resumes from the same reading.
    void stall(duration time) {
        settle();
        since_ = std::max(since_, world_.now() + time);
        ++counts_.stalls;
    }
    /// Ends a stall. Called when the machine reboots.
    void wake() {
        settle();
        since_ = world_.now();
    }
    /// Advances the clock by `time` immediately.
    void leap(duration time) {
        settle();
        shown_ += std::max(time, duration::zero());
    }
    /// Steps the wall clock. The monotonic clock is unaffected.
    void step(std::int64_t ns) {
        options_.offset_ns += ns;
        ++counts_.steps;
    }
    const clock_options& options() const noexcept { return options_; }
    const clock_counts& counts() const noexcept { return counts_; }

private:
    static constexpr std::int64_t million = 1'000'000;
    std::int64_t rate() const noexcept { return million + options_.drift_ppm; }
    void check_drift() const { LOCKSTEP_ASSERT(rate() > 0); }

    time_point shows(time_point at) const noexcept {
        __extension__ using wide = __int128;
        if (at <= since_) return shown_;
        if (options_.drift_ppm == 0) return shown_ + (at - since_);
        return shown_ +
               duration(static_cast<duration::rep>(static_cast<wide>((at - since_).count()) * rate() / million));
    }
    /// Makes the current reading the new base, so that a change of rate affects only later readings.
    void settle() {
        shown_ = now();
        since_ = std::max(since_, world_.now());
    }

    world& world_;
    clock_options options_;
    time_point since_{};  ///< world time from which the current rate applies; the clock is stopped until then
    time_point shown_{};  ///< the clock's reading at `since_`
    clock_counts counts_;
};

}  // namespace lockstep::sim
