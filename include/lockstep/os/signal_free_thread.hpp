// Starts the library's threads, which must not take the signals of the program.
#pragma once

#include <csignal>
#include <thread>
#include <utility>

#include <pthread.h>

namespace lockstep::detail {

/// Blocks all asynchronous signals in the calling thread, for its own lifetime.
class blocked_signals {
public:
    blocked_signals() noexcept {
        sigset_t blocked;
        sigfillset(&blocked);
        // A fault whose signal is blocked ends the process without running the program's handler.
        for (const int fault : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP}) sigdelset(&blocked, fault);
        ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
    }
    ~blocked_signals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
    blocked_signals(const blocked_signals&) = delete;
    blocked_signals& operator=(const blocked_signals&) = delete;

private:
    sigset_t before_{};
};

/// The thread inherits its mask, so no signal can reach it before it runs. Throws what std::thread throws.
template <class F>
std::thread signal_free_thread(F run) {
    const blocked_signals inherited;
    return std::thread(std::move(run));
}

}  // namespace lockstep::detail
