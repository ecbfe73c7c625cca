// Finds a machine that reads the real clock in whole seconds. All seeds of a test may fit into one second.
// This is the only use of real time in a test of a machine. No simulated run depends on it.
#pragma once

#include <sim/user_machine/machine_history.hpp>

#include <chrono>
#include <cstdint>
#include <thread>

namespace lockstep::sim {

class later_replay {
public:
    /// Applies some commands. `subject` must outlive this object.
    later_replay(const machine_subject& subject, random_generator random) : history_(subject) {
        for (log_index index(1); index.value <= commands && !has_failed_; ++index) {
            const drawn_command command = subject.draw(random);
            has_failed_ = true;
            run_guarded([&] {
                has_failed_ = !history_.append({{index}, 0, command}) || !history_.holds(history_.reference());
            });
        }
        due_ = std::chrono::steady_clock::now() + pause;
    }

    /// Waits until the clock shows another second, and gives the same commands to a new machine.
    bool differs() {
        std::this_thread::sleep_until(due_);
        return !has_failed_ && !history_.is_repeatable();
    }

private:
    static constexpr std::uint64_t commands = 256;
    static constexpr std::chrono::milliseconds pause{1020};  ///< time() lags by up to a tick of the kernel

    machine_history history_;
    std::chrono::steady_clock::time_point due_;
    bool has_failed_ = false;  ///< for another reason, which the runs report
};

}  // namespace lockstep::sim
