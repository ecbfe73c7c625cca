// The threads that the groups of a real host share. Machines, snapshots and other disk work each have a pool, so that
// none of them waits for another.
#pragma once

#include <lockstep/cluster/groups/host_options.hpp>
#include <lockstep/cluster/groups/host_policies.hpp>
#include <lockstep/os/free_descriptors.hpp>
#include <lockstep/os/worker_pool.hpp>

#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <utility>

namespace lockstep::detail {

class host_workers final : public host_system {
public:
    static constexpr std::size_t disk_threads = 8;
    static constexpr duration machines_stuck_after = std::chrono::seconds(5);
    static constexpr duration snapshots_stuck_after = std::chrono::seconds(30);

    /// Throws std::system_error if the system cannot create a thread.
    host_workers(asio_runtime& loop, const group_host_options& options)
        : machines_(loop), snapshots_(loop), disk_(loop) {
        machines_.start(options.machine_threads);
        snapshots_.start(options.snapshot_threads);
        disk_.start(disk_threads);
    }

    void run(group_id owner, lane l, task job, task done) override {
        pool_of(l).run(owner, std::move(job), std::move(done));
    }
    void withdraw(group_id owner) override {
        for (worker_pool* pool : {&disk_, &snapshots_, &machines_}) pool->withdraw(owner);
    }
    std::size_t free_descriptors() const override { return estimate_free_descriptors(); }

    /// One line that names the groups which have held a whole pool for long. Empty if there are none.
    std::string blockage(time_point now) {
        if (const auto stuck = machines_.blocked_since(now - machines_stuck_after); !stuck.empty())
            return holders("machine_threads", stuck);
        if (const auto stuck = snapshots_.blocked_since(now - snapshots_stuck_after); !stuck.empty())
            return holders("snapshot_threads", stuck);
        return {};
    }

    /// Waits for the running jobs, and drops the others.
    void stop() {
        for (worker_pool* pool : {&disk_, &snapshots_, &machines_}) pool->stop();
    }

private:
    static std::string holders(const std::string& threads, const std::set<group_id>& groups) {
        std::string text = "other groups wait, because these hold all " + threads + ":";
        for (const group_id group : groups) text += " " + std::to_string(group.value);
        return text;
    }

    worker_pool& pool_of(lane l) noexcept {
        if (l == lane::scan) return machines_;  // the lane of an applied_machine
        return l == lane::large ? snapshots_ : disk_;
    }

    worker_pool machines_;
    worker_pool snapshots_;
    worker_pool disk_;
};

}  // namespace lockstep::detail
