// With `set spaced-faults yes`, a node's next fault waits until the node has recovered from the last one, which it has
// once a barrier has passed on it. In such a run, each crash is "a single crash" in the sense of docs/guarantees.md.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/faults/fault.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class fault_spacing {
public:
    /// Asks the running node for a barrier, and reports once whether it has passed, unless the process ends first.
    using ask_function = std::function<void(duration timeout, std::function<void(bool passed)>)>;

    explicit fault_spacing(world& w) : world_(w), random_(w.fork("fault spacing")) {}
    fault_spacing(const fault_spacing&) = delete;
    fault_spacing& operator=(const fault_spacing&) = delete;

    /// The faults of other machines never wait.
    void space(const machine& m, ask_function ask) { nodes_.emplace(m.id(), spaced_node{&m, std::move(ask)}); }
    bool spaces(const machine& m) const { return nodes_.contains(m.id()); }

    /// Asks for barriers until `end`.
    void start(time_point end) {
        end_ = end;
        for (auto& [id, node] : nodes_) look_later(node);
    }

    bool allows_fault(const machine& m) const {
        const auto found = nodes_.find(m.id());
        return found == nodes_.end() || (has_recovered(found->second) && !m.is_failure_armed());
    }
    /// The node cannot recover before `until`, for example because a part of its directory is hidden.
    void hinder(const machine& m, time_point until) {
        if (const auto found = nodes_.find(m.id()); found != nodes_.end())
            found->second.hindered_until = std::max(found->second.hindered_until, until);
    }
    /// When a fault that has to wait tries again. A fault right after each barrier would meet no uncommitted edit.
    duration draw_wait() { return draw(random_, std::chrono::milliseconds(1), wait_max); }

private:
    static constexpr duration wait_max = std::chrono::seconds(1);
    static constexpr duration look_every = std::chrono::milliseconds(50);
    static constexpr duration barrier_timeout = std::chrono::seconds(2);

    struct spaced_node {
        const machine* box = nullptr;
        ask_function ask;
        time_point hindered_until{};
        time_point recovered_at{};       ///< when the last barrier that passed was asked
        std::uint64_t recovered_in = 1;  ///< the number of the process that passed it; the first has nothing to recover
        std::uint64_t asking_in = 0;     ///< the number of the process that has a barrier under way, or 0
    };

    static bool has_recovered(const spaced_node& node) {
        return node.box->running() && node.recovered_in == node.box->starts() &&
               node.recovered_at >= node.hindered_until;
    }

    void look_later(spaced_node& node) {
        world_.after(look_every, trace_kind::fault, nullptr, node.box->id().value, [this, &node] {
            if (world_.now() >= end_) return;
            const bool may_recover = node.box->running() && world_.now() > node.hindered_until;
            if (may_recover && !has_recovered(node) && node.asking_in != node.box->starts()) ask(node);
            look_later(node);
        });
    }
    void ask(spaced_node& node) {
        node.asking_in = node.box->starts();
        node.ask(barrier_timeout, [&node, process = node.asking_in, asked = world_.now()](bool passed) {
            if (node.asking_in == process) node.asking_in = 0;
            if (!passed) return;
            node.recovered_in = process;
            node.recovered_at = asked;
        });
    }

    world& world_;
    random_generator random_;
    std::map<node_id, spaced_node> nodes_;
    time_point end_{};
};

}  // namespace lockstep::sim
