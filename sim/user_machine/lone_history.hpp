// Continues the history of the user's machine without a cluster: commands, and between them the time and the timers.
#pragma once

#include <sim/user_machine/same_machine.hpp>

#include <chrono>
#include <cstdint>

namespace lockstep::sim {

class lone_history {
public:
    lone_history(world& w, const machine_subject& subject, same_machine& same)
        : world_(w), same_(same), has_time_(subject.kind.has_time), random_(w.fork("time without a cluster")),
          now_(same.history().now()) {}

    void stop_time() noexcept { has_time_ = false; }

    void add(const drawn_command& command) {
        if (has_time_ && random_.one_in(4)) pass_time();
        same_.commit(next_context(), 0, command);
    }
    /// Gives `copy` all that it lacks. Returns the size of the answers.
    std::uint64_t catch_up(machine_copy& copy) {
        std::uint64_t bytes = 0;
        while (copy.commands < same_.history().size() && !world_.failed()) {
            byte_sink answer;
            same_.apply(copy, answer);
            bytes += answer.size();
        }
        return bytes;
    }

private:
    static constexpr duration step_max = std::chrono::seconds(1);
    static constexpr duration leap_max = std::chrono::days(7);

    apply_context next_context() const { return {same_.history().last_index() + 1, now_}; }

    /// Sometimes leaps to the next timer, which may be too far away for any run of a cluster.
    void pass_time() {
        const cluster_time due = same_.history().next_due().value_or(cluster_time::max());
        now_ += draw(random_, {}, step_max);
        if (due > now_ && due < now_ + leap_max && random_.one_in(8)) now_ = due;
        if (due <= now_) same_.commit_timer(next_context());
    }

    world& world_;
    same_machine& same_;
    bool has_time_;
    random_generator random_;
    cluster_time now_;
};

}  // namespace lockstep::sim
