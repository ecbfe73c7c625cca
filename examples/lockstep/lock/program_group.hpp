// The program that runs under a lock, and its process group.
#pragma once

#include "lock_keeper.hpp"

#include <cstdint>
#include <optional>

namespace program {

/// Precondition: this process is a subreaper. Otherwise zombies could stay in the group for ever.
class program_group {
public:
    /// Returns false, with errno set, if there is no process. A program that cannot be run ends with 126 or 127.
    bool start(const lock_job& job, std::uint64_t fence, int channel);
    /// Collects all children that have ended. Returns the signal that has suspended the program, or 0.
    int reap();

    ::pid_t id() const noexcept { return id_; }
    void signal(int number) const noexcept;
    bool is_empty() const noexcept;
    /// As a shell reports it. Set once the program itself has ended.
    std::optional<int> status() const noexcept { return status_; }
    bool died_of_signal() const noexcept { return died_of_signal_; }

private:
    ::pid_t id_ = 0;
    std::optional<int> status_;
    bool died_of_signal_ = false;
};

}  // namespace program
