// Writes down the faults that really strike in a run, each as one line without chance in it. The shrinker begins with
// these, because a line such as `fail-calls` draws all its hits anew when any other line is left out.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/faults/fault.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Does nothing until write_to() is called, and never changes the run.
class struck_faults {
public:
    explicit struck_faults(const world& w) : world_(w) {}
    struck_faults(const struck_faults&) = delete;
    struck_faults& operator=(const struck_faults&) = delete;

    /// `lines` is complete at every moment, since an assertion may end the run. It is not sorted by time.
    void write_to(std::vector<fault>* lines) noexcept { lines_ = lines; }
    void start(time_point end) noexcept { end_ = end; }
    bool is_on() const noexcept { return lines_ != nullptr && world_.now() < end_; }

    /// A line of the scenario begins now. Precondition: is_on(), and `f` names neither `leader` nor `next`.
    void begins(fault f, const std::vector<machine*>& targets) {
        f.at = world_.now().time_since_epoch();
        const bool strikes_later = hits_rare_steps(f.kind) || f.kind == fault_kind::stop_proposing || f.call != 0;
        const bool cuts_nothing = f.kind == fault_kind::cut && f.who == f.from_whom && targets.size() == 1;
        if (strikes_later || cuts_nothing) return;
        if (f.kind != fault_kind::crash && f.kind != fault_kind::crash_loop) return lines_->push_back(std::move(f));
        for (const machine* m : targets) {
            if (f.kind == fault_kind::crash) add_crash(*m, f);
            else add_loop_crash(*m, f);
        }
    }

    /// Counts a call of `node`, or a delivery from `node` to `peer`. Precondition: is_on().
    void counts(node_id node, step_kind step, node_id peer = no_node) {
        const time_point now = world_.now();
        auto& [key, b] = *bursts_.try_emplace({node, peer, std::move(step)}).first;
        const duration gap = now - b.last;
        if (b.steps == 0 || gap >= burst_gap || (b.steps >= burst_steps_max && gap != duration::zero()))
            b = {.from = moment_between(b.last, now)};
        b.last = now;
        ++b.steps;
        last_step_ = {b.from.time_since_epoch(), b.steps, &std::get<step_kind>(key)};
    }
    /// `f` strikes in the step that was counted last.
    void strikes_in_step(fault f) {
        if (is_on()) lines_->push_back(in_last_step(std::move(f)));
    }

    /// The machine is about to crash as `f` says: in the call that was counted last, or else between two events.
    void crashes(const machine& m, fault f, bool is_in_call) {
        f.at = world_.now().time_since_epoch();
        if (is_on()) add_crash(m, is_in_call ? in_last_step(std::move(f)) : std::move(f));
    }
    void crashes_in_loop(const machine& m, crash_kind how) {
        fault f;
        f.at = world_.now().time_since_epoch();
        f.how = how;
        if (is_on()) add_loop_crash(m, std::move(f));
    }

    /// Overlapping faults shorten and lengthen each other's outages, so a crash gets the time that it really lasted.
    /// If something else starts the machine, such as a wipe, the line of the crash must not come first.
    void starts(node_id node) {
        const auto down = down_.extract(node);
        if (!down) return;
        const duration lasted = world_.now() - down.mapped().since;
        (*lines_)[down.mapped().line].lasts = is_reviving_ ? lasted : lasted + duration(1);
    }
    /// Starts a machine at the end of a crash. The machine may be down for another reason, which has no line of a
    /// crash. Then a crash that finds it down stands for the start, unless that line `would_wait` for a running node.
    void revive(machine& m, bool would_wait) {
        const bool needs_line = is_on() && !down_.contains(m.id()) && !would_wait;
        is_reviving_ = true;
        const bool has_started = m.start();
        is_reviving_ = false;
        if (!needs_line || !has_started) return;
        fault& f = lines_->emplace_back();
        f.at = world_.now().time_since_epoch();
        f.who.ids = {m.id()};
    }

private:
    /// Leaving out other lines shifts a node's work, but keeps the steps of one piece of work together. So a line
    /// counts its steps from the middle of the last pause between such steps.
    struct burst {
        time_point from{};
        time_point last{};
        std::uint64_t steps = 0;
    };
    static constexpr duration burst_gap = std::chrono::milliseconds(10);
    static constexpr std::uint64_t burst_steps_max = 16;
    static constexpr duration lead_max = std::chrono::milliseconds(500);

    struct counted_step {
        duration from{};
        std::uint64_t number = 0;
        const step_kind* kind = nullptr;
    };
    struct outage_line {
        std::size_t line = 0;
        time_point since{};
    };

    /// Prefers whole milliseconds, which are easier to read.
    static time_point moment_between(time_point before, time_point now) {
        const time_point middle = now - std::min((now - before) / 2, lead_max);
        const time_point rounded = std::chrono::floor<std::chrono::milliseconds>(middle);
        return rounded > before ? rounded : middle;
    }

    fault in_last_step(fault f) const {
        f.at = last_step_.from;
        f.call = last_step_.number;
        f.step = *last_step_.kind;
        return f;
    }

    void add_crash(const machine& m, fault f) {
        if (!m.running()) return;
        f.who = {.ids = {m.id()}};
        f.lasts = end_ - world_.now();  // until starts() knows better
        down_[m.id()] = {lines_->size(), world_.now()};
        lines_->push_back(std::move(f));
    }

    void add_loop_crash(const machine& m, fault f) {
        if (!m.running()) return;
        f.kind = fault_kind::crash;
        f.who = {.ids = {m.id()}};
        f.by = 0;
        f.lasts = machine::loop_restart_delay;
        lines_->push_back(std::move(f));
    }

    const world& world_;
    std::vector<fault>* lines_ = nullptr;
    time_point end_{};
    std::map<std::tuple<node_id, node_id, step_kind>, burst> bursts_;
    counted_step last_step_;
    std::map<node_id, outage_line> down_;
    bool is_reviving_ = false;
};

}  // namespace lockstep::sim
