// When each node of a folder changes from an earlier release to this one. An earlier release that receives an entry
// which it cannot read stops, and that fails the run.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/scenario.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

namespace lockstep::sim {

class upgrade_plan {
public:
    upgrade_plan(world& w, const scenario& what)
        : world_(w), older_(what.keys ? members_log_format : static_cast<std::uint8_t>(what.tuned.upgraded_from)) {
        const duration last = std::min(what.tuned.upgraded_max, what.faulty);
        for (node_id id(1); id.value <= what.nodes && last != duration::zero(); ++id) {
            if (role_of(what.tuned, id) != newcomer_role::member) break;  // no older program joins after a role
            random_generator random = w.fork("upgrade", id.value);
            times_[id] = w.now() + draw(random, duration(1), last);
        }
    }

    /// Schedules the restart that upgrades each node. A node that is down then is upgraded at its next start.
    void begin(const std::vector<std::unique_ptr<machine>>& machines) {
        for (const auto& [id, at] : times_)
            world_.schedule(at, trace_kind::fault, nullptr, id.value, [&m = *machines[id.value - 1]] {
                if (m.running()) m.crash_loop(1, duration(1), crash_kind::process);
            });
    }

    /// Upgrades the node at its next start. Returns false if it has this release already.
    bool upgrade_now(node_id id) { return log_format_of(id) != newest_log_format && times_.erase(id) != 0; }

    /// Of a process that starts now.
    std::uint8_t log_format_of(node_id id) const {
        return times_.contains(id) && world_.now() < times_.at(id) ? older_ : newest_log_format;
    }

private:
    world& world_;
    std::uint8_t older_;
    std::map<node_id, time_point> times_;
};

}  // namespace lockstep::sim
