// The worker threads of a simulated host. They are the lanes of its runtime, so the faults of its disk delay them.
#pragma once

#include <sim/groups/member_watch.hpp>

#include <lockstep/groups/host_policies.hpp>

#include <map>
#include <utility>

namespace lockstep::sim {

class sim_workers final : public lockstep::detail::host_system {
public:
    explicit sim_workers(sim_runtime& rt) : rt_(rt) {}

    void run(group_id owner, lane l, task job, task done) override {
        if (l == machine_lane && stalled_.contains(owner)) stalled_[owner] = {std::move(job), std::move(done)};
        else rt_.offload(any_worker(), std::move(job), std::move(done));
    }

    /// The next job of the group's machine does not end until resume(). Other workers stay free.
    void stall(group_id group) { stalled_.try_emplace(group); }
    void resume(group_id group) {
        const auto held = stalled_.extract(group);
        if (held && held.mapped().job)
            run(group, machine_lane, std::move(held.mapped().job), std::move(held.mapped().done));
    }

    /// A node constructs its policies itself. They reach no other object of the simulator than this one.
    std::map<group_id, member_watch> watches;

private:
    static constexpr lane machine_lane = lane::scan;

    struct held_job {
        task job;
        task done;
    };

    lane any_worker() {
        static_assert(lane::log == lane{0});
        return static_cast<lane>(1 + rt_.random() % (lane_count - 1));
    }

    sim_runtime& rt_;
    std::map<group_id, held_job> stalled_;
};

}  // namespace lockstep::sim
