// Checks that a clean stop leaves no command with an unknown outcome. The node is excused if it was without a leader at
// some moment of the stop, or has waited for `stop_timeout`.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/checker.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

class certain_stops final : public checker {
public:
    /// `has_leader` is false for a node that is down.
    certain_stops(world& w, duration stop_timeout, std::function<bool(node_id)> has_leader)
        : world_(w), stop_timeout_(stop_timeout), has_leader_(std::move(has_leader)) {}

    void begins(const machine& m) { deadlines_[m.id()] = m.clock().now() + stop_timeout_; }
    void after_event(world&) override {
        std::erase_if(deadlines_, [this](const auto& stop) { return !has_leader_(stop.first); });
    }
    /// `abandoned` is the number of commands that the end of the stop has left with outcome_unknown.
    void ends(const machine& m, std::uint64_t abandoned) {
        const auto deadline = deadlines_.extract(m.id());
        if (deadline) world_.judged(checker_id::certain_stops);
        if (abandoned == 0 || !deadline || m.clock().now() >= deadline.mapped()) return;
        world_.fail(exit_class::correctness,
                    "node " + std::to_string(m.id().value) + " stops beside its leader, and leaves an outcome unknown");
    }

private:
    world& world_;
    duration stop_timeout_;
    std::function<bool(node_id)> has_leader_;
    std::map<node_id, time_point> deadlines_;  ///< of the stops that have no excuse yet, on their nodes' clocks
};

}  // namespace lockstep::sim
