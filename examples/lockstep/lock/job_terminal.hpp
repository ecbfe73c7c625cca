// Lends the caller's terminal to a program that runs in a process group of its own.
#pragma once

#include <lockstep/os/descriptor.hpp>

#include <fcntl.h>
#include <unistd.h>

namespace program {

/// Does nothing without a terminal. It stays valid in a forked process. Precondition: SIGTTOU is blocked.
class job_terminal {
public:
    bool exists() const noexcept { return static_cast<bool>(device_); }

    /// In a pipeline or a script's background job, other processes need the terminal too. There, the program gets it only
    /// when the kernel has stopped the program for using it.
    bool is_lent_at_once() const noexcept { return is_interactive_; }

    /// These return false if the terminal is with a third group, as for a job in the background.
    bool lend_to(::pid_t group) const noexcept { return pass(caller_, group); }
    bool take_from(::pid_t group) const noexcept { return pass(group, caller_); }

private:
    bool pass(::pid_t from, ::pid_t to) const noexcept {
        return device_ && ::tcgetpgrp(device_.get()) == from && ::tcsetpgrp(device_.get(), to) == 0;
    }

    bool is_interactive_ = ::isatty(STDIN_FILENO) != 0 && ::isatty(STDOUT_FILENO) != 0;
    lockstep::os::descriptor device_{::open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
    ::pid_t caller_ = ::getpgrp();
};

}  // namespace program
