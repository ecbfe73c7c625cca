// Has the running nodes assert the invariants of their parts. Among other things, each count of queued or stored bytes
// must equal what it counts. A broken invariant ends the run like any other assertion of the library.
// Source: check_invariants() of these classes.
#pragma once

#include <sim/core/world.hpp>

#include <cstddef>
#include <functional>
#include <utility>

namespace lockstep::sim {

/// A check visits every record of a node, such as its files. So the next one follows after as many events as there were records, and the cost
/// of a run stays linear in its events.
class node_invariants final : public checker {
public:
    static constexpr std::size_t events_between_min = 8;

    /// `check` checks all running nodes, and returns the total number of their records.
    explicit node_invariants(std::function<std::size_t()> check) : check_(std::move(check)) {}

    void after_event(world&) override {
        if (--events_left_ == 0) events_left_ = events_between_min + check_();
    }
    void at_end(world& w) override {
        check_();
        w.judged(checker_id::node_invariants);
    }

private:
    std::function<std::size_t()> check_;
    std::size_t events_left_ = events_between_min;
};

}  // namespace lockstep::sim
