// The `runtime` of one incarnation of a simulated node. Timers and posted tasks are world events. An offloaded job runs
// to completion within one later event. Tasks of a dead incarnation never run.
#pragma once

#include <sim/computer/policy_options.hpp>
#include <sim/core/node_clock.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <optional>

namespace lockstep::sim {

struct runtime_options {
    duration job_start_max = std::chrono::microseconds(100);
    duration job_time_max = std::chrono::microseconds(800);
    std::uint64_t stall_one_in = 500;  ///< odds that a job stalls, as disk I/O sometimes does; 0: never
    duration stall_max = std::chrono::milliseconds(600);
    std::uint64_t slowness = 1;       ///< factor applied to job times on a slow machine
    std::uint64_t disk_slowness = 1;  ///< additional factor for a slow disk
    time_point disk_stalled_until{};  ///< no job completes before this time
    bool lends_loop = false;          ///< a brief job on an idle lane freezes the node, as with on_loop_policies
    duration call_time{};             ///< each file-system call lengthens its job by this time
    std::uint64_t slow_lane = 0;      ///< each job of this lane, counted from 1, takes up to slow_lane_time longer

    static constexpr duration slow_lane_time = std::chrono::milliseconds(30);
};

struct job_counts {
    std::uint64_t stalled = 0;
};

class log_ledger;

/// Lifetime: outlives all its callers in the incarnation. `counts`, if given, accumulates across incarnations.
class sim_runtime {
public:
    sim_runtime(world& w, const node_clock& clock, life who, runtime_options options = {}, job_counts* counts = nullptr)
        : world_(w), clock_(clock), who_(std::move(who)), options_(options), counts_(counts),
          random_(w.fork("runtime", who_->node.value * 1'000'003 + who_->number)), delays_(random_.fork()) {}
    sim_runtime(const sim_runtime&) = delete;
    sim_runtime& operator=(const sim_runtime&) = delete;

    time_point now() const noexcept { return clock_.now(); }
    std::uint64_t random() { return random_(); }
    /// Disables random job stalls.
    void stop_stalls() noexcept { options_.stall_one_in = 0; }
    /// Sets the ledger to which a log reports its durable state if checkers cannot read its format
    /// (checkers/observed_log.hpp). May be null.
    void set_ledger(log_ledger* ledger) noexcept { ledger_ = ledger; }
    log_ledger* ledger() const noexcept { return ledger_; }
    /// Sets the options of the policies that the node constructs.
    void set_policy_options(const policy_options& options) { policy_options_ = options; }
    const policy_options& policies() const noexcept { return policy_options_; }
    void set_slowness(std::uint64_t times) noexcept { options_.slowness = times; }
    void set_disk_slowness(std::uint64_t times) noexcept { options_.disk_slowness = times; }
    /// Delays the completion of offloaded jobs until `until`.
    void stall_disk(time_point until) noexcept {
        options_.disk_stalled_until = std::max(options_.disk_stalled_until, until);
    }
    /// Ends the stall. Delayed jobs complete at their original times, or immediately if those have passed.
    void end_disk_stall() {
        options_.disk_stalled_until = {};
        for (std::size_t l = 0; l < lanes_.size(); ++l) {
            auto& at = lanes_[l];
            if (!at.held) continue;
            world_.cancel(at.end);
            wait_for_end(static_cast<lane>(l));
        }
    }
    /// Reschedules all timers after the clock has changed its rate, stalled or jumped.
    void clock_changed() {
        for (auto& [id, t] : timers_) {
            world_.cancel(t.event);
            wait(id, t);
        }
    }

    void post(task f) {
        if (!who_->alive) return;
        world_.schedule(world_.now(), trace_kind::post, who_, 0, std::move(f));
    }

    timer_id schedule(time_point at, task f) {
        if (!who_->alive) return 0;
        const timer_id id = ++last_timer_;
        wait(id, timers_[id] = {at, std::move(f), {}});
        return id;
    }

    void cancel(timer_id id) {
        const auto t = timers_.find(id);
        if (t == timers_.end()) return;
        world_.cancel(t->second.event);
        timers_.erase(t);
    }

    /// Call for each file-system call.
    void count_call() noexcept { time_of_calls_ += options_.call_time; }
    /// Whether the present call comes from a job on a lane, and not from the event loop.
    bool runs_job() const noexcept { return runs_job_; }

    /// While set, new jobs take no time and draw no delays. The caller must know that their lanes are idle.
    void set_instant_jobs(bool on) noexcept { is_instant_ = on; }

    void offload(lane l, task job, task done) {
        if (!who_->alive) return;
        if (is_instant_) {
            post(std::move(job));
            return post(std::move(done));
        }
        auto& queue = lanes_[static_cast<std::size_t>(l)].queue;
        queue.push_back({std::move(job), std::move(done)});
        if (queue.size() == 1) start(l);
    }

    void offload_brief(lane l, task job, task done) {
        auto& queue = lanes_[static_cast<std::size_t>(l)].queue;
        if (!options_.lends_loop || is_instant_ || !queue.empty() || !who_->alive)
            return offload(l, std::move(job), std::move(done));
        queue.push_back({std::move(job), std::move(done), /*is_on_loop=*/true});
        post([this, l] { run(l); });
    }

    std::optional<std::uint64_t> progress_of(lane l) const {
        const lane_state& here = lanes_[static_cast<std::size_t>(l)];
        return here.queue.empty() ? std::nullopt : std::optional(here.awaited);
    }

    void offload_aside(side_lane l, task job, task done) { offload(numbered(l), std::move(job), std::move(done)); }
    std::optional<std::uint64_t> progress_aside(side_lane l) const { return progress_of(numbered(l)); }

private:
    /// The side lanes follow the others in lanes_.
    static lane numbered(side_lane l) noexcept { return static_cast<lane>(lane_count + static_cast<std::size_t>(l)); }

    struct work {
        task job;
        task done;
        bool is_on_loop = false;
    };
    struct lane_state {
        std::deque<work> queue;  ///< the first job is in progress
        time_point ends{};       ///< earliest completion time of that job
        bool held = false;       ///< a disk stall is delaying the completion
        event_key end;
        /// Number of the valid completion event; cancelled ones can still run after a pause.
        std::uint64_t awaited = 0;
    };
    struct timer {
        time_point at;
        task f;
        event_key event;
    };

    void wait(timer_id id, timer& t) {
        t.event = world_.schedule(clock_.when(t.at), trace_kind::timer, who_, id, [this, id] { fire(id); });
    }

    /// Ignores stale events: after a pause, the event of a cancelled or rescheduled timer can still run once.
    void fire(timer_id id) {
        const auto t = timers_.find(id);
        if (t == timers_.end() || t->second.at > now()) return;
        const task f = std::move(t->second.f);
        world_.cancel(t->second.event);
        timers_.erase(t);
        f();
    }

    duration slowed(duration time) const { return time * static_cast<duration::rep>(options_.slowness); }

    void start(lane l) {
        world_.after(slowed(draw(delays_, duration(1000), options_.job_start_max)), trace_kind::job, who_,
                     static_cast<std::uint64_t>(l), [this, l] { run(l); });
    }

    void run(lane l) {
        auto& here = lanes_[static_cast<std::size_t>(l)];
        time_of_calls_ = {};
        {
            // Take ownership, because the job may crash this incarnation. Destroy the job as soon as it has run.
            const task job = std::move(here.queue.front().job);
            runs_job_ = true;
            job();
            runs_job_ = false;
        }
        if (!who_->alive) return;
        // The slowness factors scale the normal job time, but not a stall.
        duration time = slowed(draw(delays_, duration(1000), options_.job_time_max) + time_of_calls_) *
                        static_cast<duration::rep>(options_.disk_slowness);
        if (options_.slow_lane == static_cast<std::uint64_t>(l) + 1)
            time += draw(delays_, duration(1000), runtime_options::slow_lane_time);
        if (delays_.one_in(options_.stall_one_in)) {
            time = std::max(time, draw(delays_, options_.job_time_max, options_.stall_max));
            if (counts_) ++counts_->stalled;
        }
        here.ends = world_.now() + time;
        wait_for_end(l);
    }

    void wait_for_end(lane l) {
        auto& here = lanes_[static_cast<std::size_t>(l)];
        const time_point at = std::max({here.ends, options_.disk_stalled_until, world_.now()});
        here.held = at > here.ends;
        if (here.queue.front().is_on_loop) who_->runs_from = std::max(who_->runs_from, at);
        here.end = world_.schedule(at, trace_kind::job_done, who_, static_cast<std::uint64_t>(l),
                                   [this, l, awaited = ++here.awaited] { finish(l, awaited); });
    }

    void finish(lane l, std::uint64_t awaited) {
        auto& here = lanes_[static_cast<std::size_t>(l)];
        if (awaited != here.awaited) return;
        here.held = false;
        const task done = std::move(here.queue.front().done);
        here.queue.pop_front();
        if (!here.queue.empty()) start(l);
        done();
    }

    world& world_;
    const node_clock& clock_;
    log_ledger* ledger_ = nullptr;
    life who_;
    runtime_options options_;
    policy_options policy_options_;
    job_counts* counts_;
    random_generator random_;
    random_generator delays_;
    bool is_instant_ = false;
    bool runs_job_ = false;
    duration time_of_calls_{};  ///< of the running job
    timer_id last_timer_ = 0;
    std::map<timer_id, timer> timers_;
    std::array<lane_state, lane_count + side_lane_count> lanes_;
};

static_assert(runtime<sim_runtime> && watches_lanes<sim_runtime>);

}  // namespace lockstep::sim
