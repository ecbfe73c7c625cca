// Decides which disk work runs next: a scan, a batch of writes, or a check of replaced files (displaced_edits.hpp).
// Only one of them runs at a time, because the local tree must not change during a scan.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <cstdint>
#include <utility>

namespace lockstep {

enum class disk_work : std::uint8_t { scan, write, displaced };

struct disk_turns_callbacks {
    /// Called before the next work is chosen, to queue work whose time has come. Returns false if the node must stop.
    unique_function<bool()> prepare;
    unique_function<bool(disk_work)> begin;  ///< starts work of this kind. Returns false if there is none
    /// Called if there was no work to start. Returns true if the callback itself has made new work possible.
    unique_function<bool()> all_done;
    unique_function<time_point()> next_due;  ///< returns the earliest time for which work is scheduled
    unique_function<void(time_point)> wake;  ///< called with the current time when the timer fires
    unique_function<void()> resume;          ///< called after a pause, before any work starts
};

/// Runs on the event loop of `rt`.
template <runtime Runtime>
class disk_turns {
public:
    disk_turns(Runtime& rt, disk_turns_callbacks callbacks) : rt_(rt), callbacks_(std::move(callbacks)) {}
    disk_turns(const disk_turns&) = delete;
    disk_turns& operator=(const disk_turns&) = delete;
    ~disk_turns() { rt_.cancel(timer_); }

    void start() { started_ = true; }
    void stop() { stopped_ = true; }
    bool is_started() const noexcept { return started_; }
    bool is_running() const noexcept { return started_ && !stopped_; }

    /// Call begun() when disk work starts, and ended() when it ends.
    void begun() { busy_ = true; }
    void ended() { busy_ = false; }
    bool is_busy() const noexcept { return busy_; }

    /// Call when there may be work to do.
    void turn() {
        if (busy_ || !is_running()) return;
        if (!callbacks_.prepare()) return;
        // Try the three kinds of work round-robin, so that constant edits cannot starve any of them.
        for (int tried = 0; tried < 3; ++tried) {
            last_ =
                last_ == disk_work::displaced ? disk_work::scan : static_cast<disk_work>(static_cast<int>(last_) + 1);
            if (begin(last_)) return;
        }
        // An attempt above may have queued a scan without starting any work itself.
        if (begin(disk_work::scan)) return;
        if (callbacks_.all_done()) return turn();
        arm();
    }
    /// Calls turn() in the next round of the event loop. By then, all log entries that were committed together are
    /// applied, so two renames in a row are written in one batch.
    void turn_soon() {
        if (std::exchange(turn_posted_, true)) return;
        rt_.post(alive_.guard([this] {
            turn_posted_ = false;
            turn();
        }));
    }

    /// Suspends disk work for `length`. Call when the replicated directory cannot be read or written.
    void pause(error_code why, duration length) {
        paused_for_ = why;
        resume_at_ = rt_.now() + length;
        arm();
    }
    /// The error that was passed to pause(). Empty if disk work is not paused.
    error_code paused_for() const noexcept { return paused_for_; }

    /// Sets the timer to call turn() when the next scheduled work is due, or when the pause ends.
    void arm() {
        // During a pause, ignore scheduled work. It cannot start, so its timer would fire again and again.
        const time_point at = paused_for_ ? resume_at_ : callbacks_.next_due();
        rt_.cancel(timer_);
        timer_ = 0;
        if (at == never) return;
        timer_ = rt_.schedule(at, alive_.guard([this] {
            timer_ = 0;
            const time_point now = rt_.now();
            callbacks_.wake(now);
            if (resume_at_ <= now) {
                resume_at_ = never;
                paused_for_ = {};
                callbacks_.resume();
            }
            turn();
        }));
    }

private:
    bool begin(disk_work kind) { return !paused_for_ && callbacks_.begin(kind); }

    Runtime& rt_;
    disk_turns_callbacks callbacks_;
    timer_id timer_ = 0;
    time_point resume_at_ = never;
    error_code paused_for_;
    bool started_ = false;
    bool stopped_ = false;
    bool turn_posted_ = false;
    bool busy_ = false;
    disk_work last_ = disk_work::displaced;
    lifetime alive_;
};

}  // namespace lockstep
