// Requests barriers from a node at random times, like a script that then continues on another node. After the faults
// end, it keeps requesting until a barrier passes.
#pragma once

#include <sim/core/world.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class barrier_asker {
public:
    /// Requests a barrier. The callback reports once whether it passed in time, unless the node's process ends first.
    using ask_function = std::function<void(duration timeout, std::function<void(bool passed)>)>;

    /// `pause_max` is the longest pause between requests. Zero disables them.
    barrier_asker(world& w, node_id node, duration pause_max, ask_function ask)
        : world_(w), node_(node), pause_max_(pause_max), ask_(std::move(ask)), random_(w.fork("barriers", node.value)) {
    }
    barrier_asker(const barrier_asker&) = delete;
    barrier_asker& operator=(const barrier_asker&) = delete;

    void start() {
        if (pause_max_ == duration::zero()) return;
        goes_on_ = true;
        come_again();
    }
    void stop() {
        if (std::exchange(goes_on_, false)) ask_last();
    }
    /// Ends all requests, because the machine has left the cluster.
    void give_up() noexcept { goes_on_ = waits_ = false; }
    /// Whether the final barrier has passed, or the asker never started.
    bool idle() const noexcept { return !goes_on_ && !waits_; }
    std::uint64_t passed() const noexcept { return passed_; }
    std::uint64_t asked() const noexcept { return asked_; }

private:
    void come_again() {
        world_.after(draw(random_, duration(1000), pause_max_), trace_kind::user, nullptr, node_.value, [this] {
            if (!goes_on_) return;
            ask(draw(random_, duration(1000), timeout_max));  // some timeouts are deliberately too short
            come_again();
        });
    }
    void ask_last() {
        waits_ = true;
        last_ = asked_ + 1;
        ask(timeout_max);
        world_.after(2 * timeout_max, trace_kind::user, nullptr, node_.value, [this] {
            if (waits_) ask_last();
        });
    }
    void ask(duration timeout) {
        ask_(timeout, [this, number = ++asked_](bool passed) {
            passed_ += passed;
            if (passed && number >= last_) waits_ = false;
        });
    }

    static constexpr duration timeout_max = std::chrono::seconds(10);

    world& world_;
    node_id node_;
    duration pause_max_;
    ask_function ask_;
    random_generator random_;
    std::uint64_t asked_ = 0;
    std::uint64_t last_ = 0;  ///< number of the latest request made after stop()
    std::uint64_t passed_ = 0;
    bool goes_on_ = false;
    bool waits_ = false;
};

}  // namespace lockstep::sim
