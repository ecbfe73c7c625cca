// Passes Ctrl-C and the quit key on to the caller's job, while the program's group has the terminal.
//
// Only a member of that group can tell the terminal's signal from that of `kill`. So the relay is a process of its own.
#pragma once

#include <lockstep/os/descriptor.hpp>

#include <sys/types.h>

namespace program {

/// Does nothing unless start() has succeeded.
class key_relay {
public:
    /// Call in `lock`. Returns false, with errno set, if there is no process.
    bool start();
    /// Call in the program's process. Returns once the relay is in its group.
    void attach() const;
    /// Call in `lock`. Returns once all signals are passed on.
    void finish() const;

    bool is_sender(::pid_t sender) const noexcept { return id_ > 0 && sender == id_; }
    /// Whether a signal with this `si_code` comes from a terminal, directly or through the relay of another `lock`.
    static bool is_typed(int code, ::pid_t sender);

private:
    lockstep::os::descriptor socket_;
    ::pid_t id_ = 0;
};

}  // namespace program
