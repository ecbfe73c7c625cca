// Kills the user's code at one of its own writes, without its help: a child process ends as soon as a write would make
// a file larger than a limit. The files are then as `kill -9` would leave them at that write.
#pragma once

#include <lockstep/base/unique_function.hpp>

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <system_error>

namespace lockstep::sim {

/// Runs `prepare` and then `write` in a child process; the limit holds for the second. Returns whether the limit has
/// ended the child. Throws std::system_error if there can be no child.
inline bool dies_at_file_size(std::uint64_t bytes, const unique_function<void()>& prepare,
                              const unique_function<void()>& write) {
    constexpr int at_limit = 1;
    constexpr unsigned seconds_max = 10;  // the child has no other threads, and may wait for one
    const pid_t child = ::fork();
    if (child < 0) throw std::system_error(errno, std::generic_category(), "fork");
    if (child == 0) {
        sigset_t none;
        sigemptyset(&none);
        ::sigprocmask(SIG_SETMASK, &none, nullptr);
        ::signal(SIGALRM, SIG_DFL);
        ::signal(SIGXFSZ, [](int) { ::_exit(at_limit); });
        ::alarm(seconds_max);
        try {
            prepare();
            const rlimit limit{static_cast<rlim_t>(bytes), static_cast<rlim_t>(bytes)};
            if (::setrlimit(RLIMIT_FSIZE, &limit) == 0) write();
        } catch (...) {
            ::_exit(0);  // the parent finds the same exception
        }
        ::_exit(0);
    }
    int status = 0;
    while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    return WIFEXITED(status) && WEXITSTATUS(status) == at_limit;
}

}  // namespace lockstep::sim
