// The `runtime` of a real node: a Boost.Asio event loop, timers on one steady_timer, and one worker thread per lane.
// Signals and sockets are not handled here; they use context().
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <thread>
#include <utility>

namespace lockstep {
namespace detail {

/// The posted tasks of an event loop. Asio polls the kernel between a handler and those that it has posted. So one
/// handler, a *pass*, runs all tasks, including those that are posted meanwhile.
class task_queue {
public:
    /// After this time, a pass starts no further task before Asio has polled its sockets and timers.
    static constexpr duration pass_time_max = std::chrono::microseconds(500);

    explicit task_queue(boost::asio::io_context& loop) : loop_(loop) {}

    /// Thread-safe.
    LOCKSTEP_DECL void post(task f);
    /// Like post(), but a new pass runs inside this call. Only for a handler of the event loop.
    LOCKSTEP_DECL void dispatch(task f);

private:
    /// Returns whether the caller must begin a pass.
    LOCKSTEP_DECL bool push(task f);
    /// Ends the pass if no task is left.
    LOCKSTEP_DECL std::optional<task> pop();
    LOCKSTEP_DECL void post_pass();
    LOCKSTEP_DECL void run_pass();

    boost::asio::io_context& loop_;
    std::mutex mutex_;
    std::deque<task> tasks_;  ///< guarded by mutex_
    bool has_pass_ = false;   ///< a pass runs or is posted; guarded by mutex_
};

/// The worker thread of a lane. Runs the jobs in order, and posts each `done` to the event loop.
class lane_worker {
public:
    LOCKSTEP_DECL explicit lane_worker(task_queue& loop);
    LOCKSTEP_DECL ~lane_worker();
    lane_worker(const lane_worker&) = delete;
    lane_worker& operator=(const lane_worker&) = delete;

    /// With `may_use_loop`, the event loop runs the job if the lane is idle.
    LOCKSTEP_DECL void add(task job, task done, bool may_use_loop = false);
    LOCKSTEP_DECL std::optional<std::uint64_t> progress();
    /// Prevents further jobs from starting. Does not wait for the running one.
    LOCKSTEP_DECL void halt();
    /// Waits for the running job, then destroys the queued ones. Precondition: halt() was called.
    LOCKSTEP_DECL void join();

private:
    struct work {
        task job;
        task done;
    };
    LOCKSTEP_DECL void run();
    LOCKSTEP_DECL void run_first_on_loop();

    task_queue& loop_;
    std::mutex mutex_;
    std::condition_variable wake_;
    std::deque<work> queue_;   ///< guarded by mutex_
    bool halted_ = false;      ///< guarded by mutex_
    bool running_ = false;     ///< guarded by mutex_
    bool is_on_loop_ = false;  ///< the first job belongs to the event loop; guarded by mutex_
    std::uint64_t begun_ = 0;  ///< number of jobs; guarded by mutex_
    std::thread thread_;
};

}  // namespace detail

/// Models `runtime` (docs/concepts/runtime.md). Construct, use and destroy it in the thread that calls run().
/// Exceptions thrown by callbacks propagate out of run().
class asio_runtime {
public:
    /// Starts the threads of the lanes. Throws std::system_error if the system cannot create them.
    LOCKSTEP_DECL asio_runtime();
    LOCKSTEP_DECL ~asio_runtime();
    asio_runtime(const asio_runtime&) = delete;
    asio_runtime& operator=(const asio_runtime&) = delete;

    boost::asio::io_context& context() noexcept { return context_; }

    /// Runs callbacks in the calling thread until stop().
    LOCKSTEP_DECL void run();
    /// Makes run() return after the current callback. Drops timers and queued jobs, and waits for running jobs. Their
    /// `done` callbacks are destroyed without being called. Has no effect when called again.
    LOCKSTEP_DECL void stop();

    time_point now() const { return job_clock(); }
    /// Like now(), for a background job that times its own work.
    LOCKSTEP_DECL static time_point job_clock();
    /// Any thread may call this function.
    LOCKSTEP_DECL void post(task f);
    /// Like post(), but may run `f` and further posted tasks inside this call, which saves a system call. Call it only
    /// as the last step of a handler on context().
    LOCKSTEP_DECL void dispatch(task f);
    LOCKSTEP_DECL timer_id schedule(time_point at, task f);
    LOCKSTEP_DECL void cancel(timer_id id);
    LOCKSTEP_DECL void offload(lane l, task job, task done);
    /// Like offload(), unless lend_loop_to() was called for the lane.
    LOCKSTEP_DECL void offload_brief(lane l, task job, task done);
    void lend_loop_to(lane l) noexcept { may_use_loop_[static_cast<std::size_t>(l)] = true; }
    LOCKSTEP_DECL std::uint64_t random();
    /// Follows the processor time of the lane's thread. That stands still while a system call hangs.
    LOCKSTEP_DECL std::optional<std::uint64_t> progress_of(lane l);
    /// The first job of a side lane starts its thread. If the system refuses that, the main lane runs all its jobs.
    LOCKSTEP_DECL void offload_aside(side_lane l, task job, task done);
    LOCKSTEP_DECL std::optional<std::uint64_t> progress_aside(side_lane l);

private:
    using timer_key = std::pair<time_point, timer_id>;
    LOCKSTEP_DECL void arm();
    LOCKSTEP_DECL void fire();

    boost::asio::io_context context_;
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> guard_;
    boost::asio::steady_timer timer_;
    time_point armed_for_ = never;
    timer_id last_timer_ = 0;
    std::map<timer_key, task> timers_;
    std::map<timer_id, time_point> due_;  ///< the due time of each pending timer, which is part of its key in timers_
    std::atomic<bool> stopped_ = false;
    detail::task_queue posted_{context_};
    std::random_device random_;
    std::array<bool, lane_count> may_use_loop_{};
    std::array<std::unique_ptr<detail::lane_worker>, lane_count> lanes_;
    std::array<std::unique_ptr<detail::lane_worker>, side_lane_count> side_lanes_;
    std::array<bool, side_lane_count> was_started_{};  ///< also set if that failed
};

static_assert(runtime<asio_runtime> && watches_lanes<asio_runtime>, "see docs/concepts/runtime.md");

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/asio_runtime.ipp>
#endif
