// The worker threads of a simulated host, in the pools of a real one. Their jobs run on the lanes of its runtime, so the
// faults of its disk delay them.
#pragma once

#include <sim/groups/member_watch.hpp>

#include <lockstep/cluster/groups/host_policies.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

class sim_workers final : public lockstep::detail::host_system {
public:
    /// Each pool has `threads` workers.
    sim_workers(sim_runtime& rt, std::size_t threads) : rt_(rt), threads_(threads) {}

    void run(group_id owner, lane l, task job, task done) override {
        // The job after withdraw() destroys the machine.
        if (ending_.erase(owner) != 0) LOCKSTEP_ASSERT(!has_job_of(owner));
        else if (job_begins) job_begins(owner, l);
        owners_.insert(owner);
        auto ended = [this, owner, then = std::move(done)] {
            owners_.erase(owners_.find(owner));
            then();
        };
        pool_of(l).waiting.push_back({owner, std::move(job), std::move(ended)});
        dispatch(pool_of(l));
    }
    void withdraw(group_id owner) override {
        ending_.insert(owner);
        for (pool* const p : {&disk_, &snapshots_, &machines_}) {
            for (work& queued : std::exchange(p->waiting, {})) {
                if (queued.owner == owner) rt_.post(std::move(queued.done));
                else p->waiting.push_back(std::move(queued));
            }
        }
    }

    bool has_job_of(group_id group) const { return owners_.contains(group); }

    /// The next job of the group's machine holds its worker until resume().
    void stall(group_id group) { stalled_.insert(group); }
    void resume(group_id group) {
        stalled_.erase(group);
        if (const auto held = held_.extract(group)) begin(machines_, std::move(held.mapped()));
    }
    /// Whether stalled machines hold all their workers.
    bool is_blocked() const noexcept { return held_.size() == threads_; }

    /// A node constructs its policies itself. They reach no other object of the simulator than this one.
    std::map<group_id, member_watch> watches;
    /// Optional. Hears of each job of a member that is not ending.
    std::function<void(group_id, lane)> job_begins;

private:
    struct work {
        group_id owner;
        task job;
        task done;
    };
    struct pool {
        std::deque<work> waiting;
        std::size_t busy = 0;
    };

    pool& pool_of(lane l) noexcept {
        if (l == lane::scan) return machines_;
        return l == lane::large ? snapshots_ : disk_;
    }

    void dispatch(pool& p) {
        for (; p.busy < threads_ && !p.waiting.empty(); p.waiting.pop_front()) {
            ++p.busy;
            const group_id owner = p.waiting.front().owner;
            if (&p == &machines_ && stalled_.contains(owner)) held_.emplace(owner, std::move(p.waiting.front()));
            else begin(p, std::move(p.waiting.front()));
        }
    }
    void begin(pool& p, work next) {
        rt_.offload(any_lane(), std::move(next.job), [this, &p, done = std::move(next.done)] {
            --p.busy;
            dispatch(p);
            done();
        });
    }

    lane any_lane() {
        static_assert(lane::log == lane{0});
        return static_cast<lane>(1 + rt_.random() % (lane_count - 1));
    }

    sim_runtime& rt_;
    std::size_t threads_;
    pool machines_;
    pool snapshots_;
    pool disk_;
    std::multiset<group_id> owners_;  ///< of the jobs that have not ended
    std::set<group_id> ending_;
    std::set<group_id> stalled_;
    std::map<group_id, work> held_;
};

}  // namespace lockstep::sim
