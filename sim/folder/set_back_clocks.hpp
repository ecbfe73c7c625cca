// Tells when a clock that was set back can make a node's files look restored. That ends at a barrier which was asked
// after the clock had made up for the step. A restart may bring older records or timestamps back, and so needs another.
#pragma once

#include <sim/computer/machine.hpp>

#include <algorithm>
#include <cstdint>
#include <map>

namespace lockstep::sim {

class set_back_clocks {
public:
    /// Call when a barrier is asked. Returns how many causes it ends if it passes.
    static std::uint64_t causes_past(const machine& m) { return m.clock_is_behind() ? 0 : causes_of(m); }
    void barrier_passed(node_id id, std::uint64_t causes) { ended_[id] = std::max(ended_[id], causes); }

    bool misleads(const machine& m) const {
        const auto found = ended_.find(m.id());
        return causes_of(m) > (found == ended_.end() ? 0 : found->second);
    }

private:
    static std::uint64_t causes_of(const machine& m) {
        return m.clock_was_set_back() ? m.clock().counts().steps + m.starts() : 0;
    }

    std::map<node_id, std::uint64_t> ended_;
};

}  // namespace lockstep::sim
