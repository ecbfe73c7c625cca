#pragma once

#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/os/signal_free_thread.hpp>

#include <boost/asio/post.hpp>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <deque>
#include <map>
#include <system_error>

#include <pthread.h>
#include <unistd.h>

namespace lockstep {
namespace detail {

LOCKSTEP_DECL void task_queue::post(task f) {
    if (push(std::move(f))) post_pass();
}

LOCKSTEP_DECL void task_queue::dispatch(task f) {
    if (push(std::move(f))) run_pass();
}

LOCKSTEP_DECL bool task_queue::push(task f) {
    const std::lock_guard hold(mutex_);
    tasks_.push_back(std::move(f));
    return !std::exchange(has_pass_, true);
}

LOCKSTEP_DECL std::optional<task> task_queue::pop() {
    const std::lock_guard hold(mutex_);
    has_pass_ = !tasks_.empty();
    if (!has_pass_) return std::nullopt;
    task first = std::move(tasks_.front());
    tasks_.pop_front();
    return first;
}

LOCKSTEP_DECL void task_queue::post_pass() {
    boost::asio::post(loop_, [this] { run_pass(); });
}

LOCKSTEP_DECL void task_queue::run_pass() {
    const auto end = std::chrono::steady_clock::now() + pass_time_max;
    while (const std::optional<task> next = pop()) {
        try {
            (*next)();
        } catch (...) {
            post_pass();  // the caller may run the loop again
            throw;
        }
        if (loop_.stopped() || std::chrono::steady_clock::now() >= end) return post_pass();
    }
}

LOCKSTEP_DECL lane_worker::lane_worker(task_queue& loop)
    : loop_(loop), thread_(signal_free_thread([this] { run(); })) {}

LOCKSTEP_DECL lane_worker::~lane_worker() {
    halt();
    join();
}

LOCKSTEP_DECL void lane_worker::add(task job, task done, bool may_use_loop) {
    std::unique_lock hold(mutex_);
    if (halted_) return;
    const bool uses_loop = may_use_loop && !running_ && !is_on_loop_ && queue_.empty();
    is_on_loop_ |= uses_loop;
    queue_.push_back({std::move(job), std::move(done)});
    hold.unlock();
    if (uses_loop) loop_.post([this] { run_first_on_loop(); });
    else wake_.notify_one();
}

LOCKSTEP_DECL void lane_worker::run_first_on_loop() {
    std::unique_lock hold(mutex_);
    if (halted_) return;
    work next = std::move(queue_.front());
    queue_.pop_front();
    hold.unlock();
    std::exchange(next.job, {})();
    hold.lock();
    is_on_loop_ = false;
    if (!queue_.empty()) wake_.notify_one();
    hold.unlock();
    next.done();
}

LOCKSTEP_DECL std::optional<std::uint64_t> lane_worker::progress() {
#if _POSIX_THREAD_CPUTIME < 0
    return std::nullopt;  // macOS has no clock for another thread
#else
    const std::lock_guard<std::mutex> hold(mutex_);
    clockid_t clock{};
    timespec used{};
    if (!running_ || ::pthread_getcpuclockid(thread_.native_handle(), &clock) != 0) return std::nullopt;
    if (::clock_gettime(clock, &used) != 0) return std::nullopt;
    return begun_ + static_cast<std::uint64_t>(used.tv_sec * 1'000'000'000 + used.tv_nsec);
#endif
}

LOCKSTEP_DECL void lane_worker::halt() {
    {
        const std::lock_guard<std::mutex> hold(mutex_);
        halted_ = true;
    }
    wake_.notify_one();
}

LOCKSTEP_DECL void lane_worker::join() {
    if (thread_.joinable()) thread_.join();
    // Destroying a job may add another one. Move the queue first, so that it does not change while it is cleared.
    const std::deque<work> dropped = std::exchange(queue_, {});
}

LOCKSTEP_DECL void lane_worker::run() {
    std::unique_lock<std::mutex> hold(mutex_);
    for (;;) {
        wake_.wait(hold, [this] { return halted_ || (!queue_.empty() && !is_on_loop_); });
        if (halted_) return;
        work next = std::move(queue_.front());
        queue_.pop_front();
        running_ = true;
        ++begun_;
        hold.unlock();
        next.job();
        // Destroy the job's inputs before `done` can run. `done` itself must only be destroyed in the event loop.
        next.job = task();
        loop_.post(std::move(next.done));
        hold.lock();
        running_ = false;
    }
}

}  // namespace detail

LOCKSTEP_DECL asio_runtime::asio_runtime() : context_(1), guard_(context_.get_executor()), timer_(context_) {
    for (auto& l : lanes_) l = std::make_unique<detail::lane_worker>(posted_);
}

LOCKSTEP_DECL asio_runtime::~asio_runtime() { stop(); }

LOCKSTEP_DECL void asio_runtime::run() { context_.run(); }

LOCKSTEP_DECL void asio_runtime::stop() {
    if (stopped_) return;
    stopped_ = true;
    for (auto& l : lanes_) l->halt();
    for (auto& l : side_lanes_)
        if (l) l->halt();
    for (auto& l : lanes_) l->join();
    for (auto& l : side_lanes_)
        if (l) l->join();
    timer_.cancel();
    // Destroying a task may cancel other timers.
    due_.clear();
    const std::map<timer_key, task> dropped = std::exchange(timers_, {});
    context_.stop();
}

LOCKSTEP_DECL time_point asio_runtime::job_clock() {
    return time_point(std::chrono::steady_clock::now().time_since_epoch());
}

LOCKSTEP_DECL void asio_runtime::post(task f) {
    if (!stopped_) posted_.post(std::move(f));
}

LOCKSTEP_DECL void asio_runtime::dispatch(task f) {
    if (!stopped_) posted_.dispatch(std::move(f));
}

LOCKSTEP_DECL timer_id asio_runtime::schedule(time_point at, task f) {
    if (stopped_) return 0;
    const timer_id id = ++last_timer_;
    timers_.emplace(timer_key(at, id), std::move(f));
    due_.emplace(id, at);
    arm();
    return id;
}

LOCKSTEP_DECL void asio_runtime::cancel(timer_id id) {
    const auto found = due_.find(id);
    if (found == due_.end()) return;
    const auto dropped = timers_.extract(timer_key(found->second, id));
    due_.erase(found);
}

LOCKSTEP_DECL void asio_runtime::arm() {
    if (stopped_ || timers_.empty()) return;
    // Wait for distant times in steps of an hour, to avoid an overflow in the timer.
    const time_point at = std::min(timers_.begin()->first.first, now() + std::chrono::hours(1));
    // A timer of the kernel that is a little early stays, since each change is a system call. One that is much too early
    // would wake an idle process for nothing.
    constexpr duration early_max = std::chrono::milliseconds(50);
    if (armed_for_ <= at && at - armed_for_ <= early_max) return;
    armed_for_ = at;
    // A time that has passed needs no timer of the kernel.
    if (at <= now()) return boost::asio::post(context_, [this] { dispatch([this] { fire(); }); });
    timer_.expires_at(std::chrono::steady_clock::time_point(at.time_since_epoch()));
    timer_.async_wait([this](const boost::system::error_code& error) {
        if (!error) dispatch([this] { fire(); });
    });
}

LOCKSTEP_DECL void asio_runtime::fire() {
    armed_for_ = never;
    const time_point until = now();
    const timer_id newest = last_timer_;
    // Timers added by these callbacks run in the next round, even if they are due. So other events are not delayed.
    const auto due = [&](const timer_key& key) { return key.first <= until && key.second <= newest; };
    for (auto next = timers_.begin(); next != timers_.end() && due(next->first); next = timers_.begin()) {
        auto timer = timers_.extract(next);
        due_.erase(timer.key().second);
        timer.mapped()();
        if (stopped_) return;
    }
    arm();
}

LOCKSTEP_DECL void asio_runtime::offload(lane l, task job, task done) {
    lanes_[static_cast<std::size_t>(l)]->add(std::move(job), std::move(done));
}

LOCKSTEP_DECL void asio_runtime::offload_brief(lane l, task job, task done) {
    const auto place = static_cast<std::size_t>(l);
    lanes_[place]->add(std::move(job), std::move(done), may_use_loop_[place]);
}

LOCKSTEP_DECL std::optional<std::uint64_t> asio_runtime::progress_of(lane l) {
    return lanes_[static_cast<std::size_t>(l)]->progress();
}

LOCKSTEP_DECL void asio_runtime::offload_aside(side_lane l, task job, task done) {
    const auto place = static_cast<std::size_t>(l);
    auto& worker = side_lanes_[place];
    if (!stopped_ && !was_started_[place]) {
        was_started_[place] = true;  // a second attempt could reorder the jobs
        try {
            worker = std::make_unique<detail::lane_worker>(posted_);
        } catch (const std::system_error&) {
        }
    }
    if (worker) worker->add(std::move(job), std::move(done));
    else offload(main_lane_of(l), std::move(job), std::move(done));
}

LOCKSTEP_DECL std::optional<std::uint64_t> asio_runtime::progress_aside(side_lane l) {
    const auto& worker = side_lanes_[static_cast<std::size_t>(l)];
    return worker ? worker->progress() : std::nullopt;
}

LOCKSTEP_DECL std::uint64_t asio_runtime::random() {
    const std::uint64_t high = random_();
    return high << 32 | random_();
}

}  // namespace lockstep
