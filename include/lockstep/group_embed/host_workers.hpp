// The threads that the groups of a real host share. Machines, snapshots and other disk work each have a pool, so that
// none of them waits for another.
#pragma once

#include <lockstep/groups/host_policies.hpp>
#include <lockstep/os/free_descriptors.hpp>
#include <lockstep/os/worker_pool.hpp>

#include <cstddef>
#include <set>
#include <utility>

namespace lockstep::detail {

class host_workers final : public host_system {
public:
    static constexpr std::size_t disk_threads = 8;
    static constexpr std::size_t snapshot_threads = 2;

    /// Throws std::system_error if the system cannot create a thread.
    host_workers(asio_runtime& loop, std::size_t machine_threads) : machines_(loop), snapshots_(loop), disk_(loop) {
        machines_.start(machine_threads);
        snapshots_.start(snapshot_threads);
        disk_.start(disk_threads);
    }

    void run(group_id owner, lane l, task job, task done) override {
        pool_of(l).run(owner, std::move(job), std::move(done));
    }
    std::size_t free_descriptors() const override { return estimate_free_descriptors(); }

    /// The groups whose machines have held all threads since before `time`.
    std::set<group_id> stuck_since(time_point time) { return machines_.blocked_since(time); }

    /// Waits for the running jobs, and drops the others.
    void stop() {
        for (worker_pool* pool : {&disk_, &snapshots_, &machines_}) pool->stop();
    }

private:
    worker_pool& pool_of(lane l) noexcept {
        if (l == lane::scan) return machines_;  // the lane of an applied_machine
        return l == lane::large ? snapshots_ : disk_;
    }

    worker_pool machines_;
    worker_pool snapshots_;
    worker_pool disk_;
};

}  // namespace lockstep::detail
