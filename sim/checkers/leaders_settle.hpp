// Checks that leadership comes to rest after the faults. The preferred voter must take over. If two voters prefer each
// other, each must double the time between its hand-overs.
// Source: docs/internals/decisions/0008-members.md.
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Call its functions on a settled cluster, in which only the preference causes hand-overs.
class leaders_settle final : public onlooker {
public:
    /// `clock` gives the time of a node.
    leaders_settle(world& w, std::function<time_point(node_id)> clock) : onlooker(w), clock_(std::move(clock)) {}

    /// Runs the world until `leads` is true.
    void await_leader(node_id preferred, const std::function<bool()>& leads) {
        world_.judged(checker_id::leaders_settle);
        if (world_.run_until(leads, world_.now() + patience)) return;
        world_.fail(exit_class::liveness,
                    "node " + std::to_string(preferred.value) + " is preferred and can lead, but does not take over");
    }

    /// Runs the world for several hand-overs. Returns right after one, so that the run can end before the next.
    void watch_rivals() {
        world_.judged(checker_id::leaders_settle);
        is_watching_ = true;
        const time_point end = world_.now() + watch_time;
        world_.run_until([&] { return last_at_ >= end; }, end + patience);
        is_watching_ = false;
    }

    void ended(node_id node) override { last_of_.erase(node); }

    void said(const seen_message& m) override {
        if (!is_watching_ || !m.get<raft::timeout_now>()) return;
        const node_id node = m.what.from;
        hand_over& last = last_of_[node];
        if (last.term == m.what.term) return;  // each heartbeat repeats the message
        if (last.term != lockstep::term{} && clock_(node) - last.at < last.pause)
            wrong(node, "hands over again within " + std::to_string(last.pause.count()) + " s" + in_term(m.what.term));
        last = {m.what.term, clock_(node), std::min(2 * last.pause, doubled_pause_max)};
        last_at_ = world_.now();
    }

private:
    static constexpr std::chrono::seconds first_pause{5};
    static constexpr std::chrono::seconds doubled_pause_max = 64 * first_pause;
    static constexpr duration watch_time = std::chrono::seconds(80);
    static constexpr duration patience = std::chrono::minutes(20);  ///< above the longest pause

    struct hand_over {
        lockstep::term term{};
        time_point at{};                           ///< by the node's clock
        std::chrono::seconds pause = first_pause;  ///< the least time until the node's next one
    };

    std::function<time_point(node_id)> clock_;
    std::map<node_id, hand_over> last_of_;
    time_point last_at_{};
    bool is_watching_ = false;
};

}  // namespace lockstep::sim
