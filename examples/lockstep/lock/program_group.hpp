// The program that runs under a lock, with its process group and all its other descendants.
#pragma once

#include "lock_keeper.hpp"

#include <cstdint>
#include <optional>

namespace program {

/// Precondition: this process is a subreaper. Otherwise orphans would not stay its descendants.
class program_group {
public:
    /// Returns false, with errno set, if there is no process. A program that cannot be run ends with 126 or 127.
    bool start(const lock_job& job, std::uint64_t fence, int channel);
    /// Collects all children that have ended. Returns the signal that has suspended the program, or 0.
    int reap();

    ::pid_t id() const noexcept { return id_; }
    void signal(int number) const noexcept;
    /// Also reaches the descendants that have left the group, as under `timeout` or `setsid`. Continues suspended ones.
    void end_all(int number) const;
    bool is_empty() const noexcept;
    /// As a shell reports it. Set once the program itself has ended.
    std::optional<int> status() const noexcept { return status_; }
    /// The signal that the program has died of, or 0.
    int fatal_signal() const noexcept { return fatal_signal_; }

private:
    ::pid_t id_ = 0;
    std::optional<int> status_;
    int fatal_signal_ = 0;
};

}  // namespace program
