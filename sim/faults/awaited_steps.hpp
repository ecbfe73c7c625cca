// Holds the faults that wait for one file-system call or one delivery, and counts the steps that they wait for.
#pragma once

#include <sim/faults/fault.hpp>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::sim {

class awaited_steps {
public:
    /// Precondition: `f` has a step, and no earlier time than the faults before it.
    void add(fault f) { waiting_.push_back(std::move(f)); }

    /// Counts a step for each fault that has begun to wait and that `matches`. Returns one whose turn has come. Unless
    /// it `may_strike`, such a fault waits for the next step of its kind.
    template <class Matches>
    std::optional<fault> count(time_point now, bool may_strike, Matches matches) {
        auto due = waiting_.end();
        for (auto f = waiting_.begin(); f != waiting_.end() && time_point(f->at) <= now; ++f) {
            if (!matches(*f)) continue;
            if (f->call > 1) --f->call;
            else if (due == waiting_.end()) due = f;
        }
        if (due == waiting_.end() || !may_strike) return std::nullopt;
        fault taken = std::move(*due);
        waiting_.erase(due);
        return taken;
    }

private:
    std::vector<fault> waiting_;  ///< `call` counts down
};

}  // namespace lockstep::sim
