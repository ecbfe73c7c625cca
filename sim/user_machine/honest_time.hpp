// Checks the time that the user's machine sees:
// - it never goes back;
// - from a command on, it gains no more than the fastest clock does from the moment when that command was sent. So a
//   lease never ends sooner for the cluster than for its holder;
// - on_time() is called once next_due() is reached, before any command sees that time, and never earlier;
// - after the faults, the next timer fires.
// Source: etcd #7320, #9395.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/user_machine/machine_history.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sim {

class honest_time final : public checker {
public:
    honest_time(world& w, const std::vector<std::unique_ptr<machine>>& machines, const machine_history& history)
        : world_(w), machines_(machines), history_(history), readings_(machines.size()) {}

    /// Call for each call that carries a command, once it is made.
    void sent(std::uint64_t command) { sent_at_.try_emplace(command, fastest_); }

    void after_event(world&) override {
        duration gain{};
        for (std::size_t i = 0; i < machines_.size(); ++i) {
            const time_point now = machines_[i]->clock().now();
            gain = std::max(gain, now - std::exchange(readings_[i], now));
        }
        fastest_ += gain;
        for (; checked_ < history_.size(); ++checked_) check(history_[checked_]);
    }

    /// Whether the log may still grow without a command.
    bool is_ticking() const { return history_.next_due() || world_.now() < quiet_at_; }

    /// Call once the cluster has settled.
    void await_timer() {
        const std::optional<cluster_time> due = history_.next_due();
        if (!due || *due > now_ + awaited_max) return;
        const duration left = std::max(*due, now_) - now_;
        const auto has_fired = [this, before = checked_] { return checked_ != before; };
        if (world_.run_until(has_fired, world_.now() + slowest_clock_factor * (left + lateness_max))) return;
        world_.fail(exit_class::liveness, "a timer of the machine does not fire");
    }

private:
    static constexpr duration awaited_max = std::chrono::seconds(10);
    /// For the pause of an overdue timer, and for an election.
    static constexpr duration lateness_max = std::chrono::seconds(8);
    static constexpr int slowest_clock_factor = 2;
    static constexpr duration quiet_after = std::chrono::seconds(5);  ///< a mark and a commit follow the last timer

    void check(const history_step& step) {
        const cluster_time now = step.at.now;
        const bool is_due = due_ && *due_ <= now;
        if (step.is_timer) world_.judged(checker_id::honest_time);
        if (now < now_) wrong(step, "the cluster's time goes back");
        if (now.time_since_epoch() - fastest_ > lead_max_) wrong(step, "the cluster's time runs faster than any clock");
        if (step.is_timer && !is_due) wrong(step, "on_time() is called before next_due()");
        if (!step.is_timer && is_due && now > now_) wrong(step, "the time passes next_due() without on_time()");
        if (step.is_timer) quiet_at_ = world_.now() + quiet_after;
        else lead_max_ = std::min(lead_max_, now.time_since_epoch() - sent_at_.at(step.number));
        now_ = now;
        due_ = step.due;
    }
    void wrong(const history_step& step, const std::string& what) {
        world_.fail(exit_class::correctness, what + " at index " + std::to_string(step.at.index.value));
    }

    world& world_;
    const std::vector<std::unique_ptr<machine>>& machines_;
    const machine_history& history_;
    std::vector<time_point> readings_;           ///< of each clock after the last event
    duration fastest_{};                         ///< a clock that always runs as fast as the fastest one
    std::map<std::uint64_t, duration> sent_at_;  ///< `fastest_` at the first call of each command
    duration lead_max_{};                        ///< how far the cluster's time may be ahead of `fastest_`
    std::size_t checked_ = 0;                    ///< steps of the history
    cluster_time now_{};                         ///< of the last of them
    std::optional<cluster_time> due_ = history_.next_due();
    time_point quiet_at_{};
};

}  // namespace lockstep::sim
