// The `runtime` of a real node: a Boost.Asio event loop, timers on one steady_timer, and one worker thread per lane.
// Signals and sockets are not handled here; they use context().
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <array>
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

/// The worker thread of a lane. Runs the jobs in order, and posts each `done` to the event loop.
class lane_worker {
public:
    LOCKSTEP_DECL explicit lane_worker(boost::asio::io_context& loop);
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

    boost::asio::io_context& loop_;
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

    LOCKSTEP_DECL time_point now() const;
    LOCKSTEP_DECL void post(task f);
    LOCKSTEP_DECL timer_id schedule(time_point at, task f);
    LOCKSTEP_DECL void cancel(timer_id id);
    LOCKSTEP_DECL void offload(lane l, task job, task done);
    /// Like offload(), unless lend_loop_to() was called for the lane.
    LOCKSTEP_DECL void offload_brief(lane l, task job, task done);
    void lend_loop_to(lane l) noexcept { may_use_loop_[static_cast<std::size_t>(l)] = true; }
    LOCKSTEP_DECL std::uint64_t random();
    /// Follows the processor time of the lane's thread. That stands still while a system call hangs.
    LOCKSTEP_DECL std::optional<std::uint64_t> progress_of(lane l);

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
    bool stopped_ = false;
    std::random_device random_;
    std::array<bool, lane_count> may_use_loop_{};
    std::array<std::unique_ptr<detail::lane_worker>, lane_count> lanes_;
};

static_assert(runtime<asio_runtime> && watches_lanes<asio_runtime>, "see docs/concepts/runtime.md");

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/asio_runtime.ipp>
#endif
