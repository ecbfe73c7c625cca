// Checks that a failed sync of users' data, the log or the journal ends the process. A node that goes on relies on bytes
// that its disk may lack. Other checkers see that only if the power fails, and the peers lack those bytes too.
// Source: docs/operating/disks.md; Rebello et al., Can applications recover from fsync failures?, 2020.
#pragma once

#include <sim/faults/call_faults.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class final_syncs final : public checker {
public:
    final_syncs(world& w, const fault_log& faults) : world_(w), faults_(faults) { w.add_checker(*this); }

    void watch(machine& m) {
        m.set_call_failed([this, &m](const pending_call& call) {
            if (call.kind != fs_call::sync_file && call.kind != fs_call::sync_directory) return;
            std::string path = m.disk().path_of(call.fd);
            if (!holds_data(class_of_file(path, m.options().state))) return;
            world_.judged(checker_id::final_syncs);
            failed_.push_back({m.system()->who, std::move(path), world_.now(), time_to_stop(m)});
        });
    }

    void after_event(world& w) override {
        using enum fault_kind;
        std::erase_if(failed_, [this](const failed_sync& f) {
            return !f.who->alive || faults_.troubles(f.who->node, f.at, {pause, slow, slow_disk, stall_disk});
        });
        for (const failed_sync& f : failed_)
            if (w.now() > f.at + f.allowed)
                w.fail(exit_class::correctness,
                       "node " + std::to_string(f.who->node.value) + " goes on after a failed sync of " + f.path);
    }

private:
    struct failed_sync {
        life who;
        std::string path;
        time_point at;
        duration allowed;
    };

    static bool holds_data(std::string_view file) {
        constexpr std::array parts{"/staging", "/contents", "/aside", "/pack-", "/wal-"};
        return file.empty() || file.ends_with("/synced") ||
               std::ranges::any_of(parts, [file](const char* part) { return file.find(part) != file.npos; });
    }
    /// Enough for the failed job and a few more.
    static duration time_to_stop(machine& m) {
        const auto& o = m.options().runtime;
        const duration stalls = o.stall_one_in == 0 ? duration::zero() : 2 * o.stall_max;
        return std::chrono::milliseconds(200) + 20 * o.job_time_max + 1000 * o.call_time + stalls;
    }

    world& world_;
    const fault_log& faults_;
    std::vector<failed_sync> failed_;
};

}  // namespace lockstep::sim
