// The `runtime` of one group. It borrows the event loop and the workers of its host, but keeps its tasks itself, so
// that it can end alone. It also leads the group's transport and log to those of the host.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/groups/group_timers.hpp>
#include <lockstep/cluster/groups/shared_parts.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <exception>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Models `runtime` and `watches_lanes`. It must not be destroyed inside one of its own tasks.
template <runtime Runtime>
class group_runtime {
    using host_type = detail::shared_parts<Runtime>;

public:
    using links_type = typename host_type::links_type;
    using log_type = typename host_type::log_type;
    /// A group that has received no byte of its snapshot for this long gives its place to another.
    static constexpr duration catch_up_patience = std::chrono::seconds(10);

    /// `threw` gets the message of the first exception of a task or a job. No task runs after that exception.
    group_runtime(host_type& host, group_id group, unique_function<void(std::string)> threw)
        : host_(host), group_(group), threw_(std::move(threw)) {
        const bool is_new = host_.running.insert(group).second;
        LOCKSTEP_ASSERT(is_new);
    }
    group_runtime(const group_runtime&) = delete;
    group_runtime& operator=(const group_runtime&) = delete;
    ~group_runtime() {
        stop();
        host_.running.erase(group_);
    }

    // --- the concept -------------------------------------------------------------------------------------------------

    time_point now() const { return host_.rt.now(); }
    static time_point job_clock()
        requires requires { Runtime::job_clock(); }
    {
        return Runtime::job_clock();
    }
    std::uint64_t random() { return host_.rt.random(); }

    void post(task f) {
        if (is_halted_) return;
        if (posted_.empty()) host_.rt.post(alive_.guard([this] { run_posted(); }));
        posted_.push_back(std::move(f));
    }

    timer_id schedule(time_point at, task f) {
        if (is_halted_) return 0;
        const timer_id id = timers_.add(now(), at, std::move(f));
        if (at < armed_for_) arm();
        return id;
    }
    void cancel(timer_id id) { timers_.remove(id); }

    /// The host gets one job of a lane at a time. So the groups take turns, however many jobs each has.
    void offload(lane l, task job, task done) {
        if (is_halted_) return;
        queue_of(l).push_back({std::move(job), std::move(done)});
        if (queue_of(l).size() == 1) begin_job(l);
    }

    /// Only the log is watched. A job of another lane may just be waiting for a worker.
    std::optional<std::uint64_t> progress_of(lane l) {
        if (l != lane::log) return std::nullopt;
        if constexpr (watches_lanes<Runtime>) {
            if (now() >= host_.log_progress_expires) {
                host_.log_progress = host_.rt.progress_of(l);
                host_.log_progress_expires = now() + progress_lifetime;
            }
        }
        return host_.log_progress;
    }

    // --- for the group's transport and log ---------------------------------------------------------------------------

    group_id group() const noexcept { return group_; }
    links_type& links() const noexcept { return host_.links; }
    log_type& log() const noexcept { return host_.log; }

    /// Runs code of the group, unless that has ended. An exception ends only this group.
    template <class F>
    void contain(F&& f) {
        if (is_halted_) return;
        try {
            std::forward<F>(f)();
        } catch (const std::exception& e) {
            is_halted_ = true;
            host_.rt.post(alive_.guard([this, what = std::string(e.what())] { threw_(what); }));
        }
    }

    // --- limits_catch_ups (cluster/snapshot/catch_up.hpp) --------------------------------------------------------------------

    void await_catch_up(task fetch) {
        if (is_halted_) return;
        is_catching_up_ = true;
        host_.catch_ups.enter(group_, [this, then = std::move(fetch)]() mutable {
            fetched_at_ = now();
            post(std::move(then));
        });
    }
    void follow_catch_up(bool is_under_way, std::uint64_t bytes_received) {
        if (!is_catching_up_) return;
        if (std::exchange(fetched_bytes_, bytes_received) != bytes_received) fetched_at_ = now();
        const bool is_stalled = host_.catch_ups.is_inside(group_) && now() >= fetched_at_ + catch_up_patience;
        if (is_under_way && !is_stalled) return;
        is_catching_up_ = false;
        host_.catch_ups.leave(group_);
    }

    // --- reports_through_host (cluster/node/report/outage_watch.hpp) -------------------------------------------------

    bool is_host_down(const std::string& address) const {
        const std::optional<node_id> host = detail::host_of(address);
        return host && !host_.links.reaches(*host);
    }
    void tell_host(detail::problem_news news) { host_.outages.add(group_, std::move(news), now()); }

    // --- ending ------------------------------------------------------------------------------------------------------

    /// Drops all tasks, and all jobs that the host does not have yet.
    void stop() {
        is_halted_ = true;
        host_.catch_ups.leave(group_);
        host_.rt.cancel(std::exchange(alarm_, 0));
        // Destroying a task may call this runtime, so each container is emptied first.
        const auto posted = std::exchange(posted_, {});
        const auto timers = std::exchange(timers_, {});
        std::list<work> dropped;
        for (std::list<work>& queue : lanes_)
            if (!queue.empty()) dropped.splice(dropped.end(), queue, std::next(queue.begin()), queue.end());
    }
    /// Calls `done` later, once no job runs. It may destroy the runtime. Precondition: stop() was called.
    void await_jobs(task done) {
        after_jobs_ = std::move(done);
        host_.system.withdraw(group_);
        tell_if_idle();
    }

private:
    static constexpr duration progress_lifetime = std::chrono::milliseconds(100);

    struct work {
        task job;
        task done;
    };

    void run_posted() {
        for (task& f : std::exchange(posted_, {})) contain(std::exchange(f, {}));
    }

    void arm() {
        const time_point wake = timers_.next_wake();
        if (wake >= armed_for_ || is_halted_) return;
        armed_for_ = wake;
        host_.rt.cancel(alarm_);
        alarm_ = host_.rt.schedule(wake, alive_.guard([this] { fire(); }));
    }
    void fire() {
        alarm_ = 0;
        const time_point until = now();
        const timer_id last = timers_.newest();
        while (const task due = timers_.take_due(until, last)) contain(due);
        armed_for_ = never;
        arm();
    }

    std::list<work>& queue_of(lane l) { return lanes_[static_cast<std::size_t>(l)]; }

    void begin_job(lane l) {
        const auto thrown = std::make_shared<std::exception_ptr>();
        auto job = [thrown, run = std::move(queue_of(l).front().job)] {
            try {
                run();
            } catch (const std::exception&) {
                *thrown = std::current_exception();
            }
        };
        host_.system.run(group_, l, std::move(job), alive_.guard([this, l, thrown] { end_job(l, *thrown); }));
    }
    void end_job(lane l, const std::exception_ptr& thrown) {
        if (thrown) contain([&] { std::rethrow_exception(thrown); });
        std::list<work>& queue = queue_of(l);
        if (is_halted_) {
            const auto dropped = std::exchange(queue, {});
            return tell_if_idle();
        }
        const task done = std::move(queue.front().done);
        queue.pop_front();
        if (!queue.empty()) begin_job(l);
        contain(done);
    }
    void tell_if_idle() {
        const auto is_empty = [](const std::list<work>& queue) { return queue.empty(); };
        if (after_jobs_ && std::ranges::all_of(lanes_, is_empty)) host_.rt.post(alive_.guard(std::move(after_jobs_)));
    }

    host_type& host_;
    const group_id group_;
    unique_function<void(std::string)> threw_;
    bool is_halted_ = false;
    std::vector<task> posted_;
    detail::group_timers timers_;
    timer_id alarm_ = 0;  ///< the one timer that this group has on the host's runtime
    time_point armed_for_ = never;
    std::array<std::list<work>, lane_count> lanes_;  ///< the host has the first job of each
    task after_jobs_;
    bool is_catching_up_ = false;  ///< the group has a place in host_.catch_ups, or waits for one
    std::uint64_t fetched_bytes_ = 0;
    time_point fetched_at_{};
    lifetime alive_;
};

}  // namespace lockstep
