// Finds a machine that reads the real clock in whole seconds. All seeds of a test may fit into one second.
// This is the only use of real time in a test of a machine. No simulated run depends on it.
#pragma once

#include <sim/user_machine/same_machine.hpp>

#include <chrono>
#include <cstdint>
#include <thread>

namespace lockstep::sim {

class later_replay {
public:
    /// Applies some commands. `subject` must outlive this object.
    later_replay(const machine_subject& subject, std::uint64_t seed) : world_(seed), same_(world_, subject) {
        random_generator random = world_.fork("later replay");
        for (log_index index(1); index.value <= commands && !world_.failed(); ++index)
            same_.commit({index}, 0, same_.draw(random));
        due_ = std::chrono::steady_clock::now() + pause;
    }

    /// Waits until the clock shows another second, and gives the same commands to a new machine.
    bool differs() {
        std::this_thread::sleep_until(due_);
        return !world_.failed() && !same_.is_repeatable();  // the runs report other failures
    }

private:
    static constexpr std::uint64_t commands = 256;
    static constexpr std::chrono::milliseconds pause{1020};  ///< time() lags by up to a tick of the kernel

    world world_;
    same_machine same_;
    std::chrono::steady_clock::time_point due_;
};

}  // namespace lockstep::sim
