// Explains a failed assert, or another fatal signal, in the user's code. A child process writes the report. The process
// itself then ends as it would have, so a test framework, a sanitizer and a core dump see the original crash.
#pragma once

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim::detail {

/// Handles the fatal signals while it exists. A process may have only one at a time.
class crash_report {
public:
    using part = std::function<std::string()>;

    /// Both parts go to stderr. The first appears even if the second crashes or hangs.
    explicit crash_report(part first, part second = {}) : parts_{std::move(first), std::move(second)} {
        active_ = this;
        stack_t stack{};
        stack.ss_sp = stack_.get();
        stack.ss_size = stack_bytes;
        ::sigaltstack(&stack, &former_stack_);
        struct sigaction action{};
        action.sa_sigaction = &on_signal;
        action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
        for (std::size_t i = 0; i < signals.size(); ++i) ::sigaction(signals[i], &action, &former_[i]);
    }
    crash_report(const crash_report&) = delete;
    crash_report& operator=(const crash_report&) = delete;
    ~crash_report() {
        restore_handlers();
        ::sigaltstack(&former_stack_, nullptr);
        active_ = nullptr;
    }

    /// Whether `job` crashes too. Its frames are then abandoned, so call this only within a part of the report.
    static bool crashes(const std::function<void()>& job) {
        sigjmp_buf here;
        if (sigsetjmp(here, 1) == 0) {
            resume_at_ = &here;
            job();
            resume_at_ = nullptr;
            return false;
        }
        return true;
    }

private:
    static constexpr std::array signals = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
    static constexpr std::size_t stack_bytes = 8 << 20;  ///< the usual stack may have overflowed
    static constexpr unsigned seconds_max = 30;          ///< the crashed code may hold a lock

    static void on_signal(int signal, siginfo_t* info, void*) {
        if (resume_at_) siglongjmp(*std::exchange(resume_at_, nullptr), 1);
        if (::getpid() != active_->process_) ::_exit(0);
        active_->report();
        active_->restore_handlers();
        // A faulty instruction runs again, and raises its own signal.
        if (signal == SIGABRT || info->si_code <= 0) ::raise(signal);
    }

    void report() const {
        ::signal(SIGALRM, SIG_DFL);
        ::alarm(2 * seconds_max);  // fork() takes the locks of malloc()
        const pid_t child = ::fork();
        if (child == 0) write_parts_and_exit();
        while (child > 0 && ::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
        }
        ::alarm(0);
    }
    /// Discards other output, since the assertion may fail many more times.
    [[noreturn]] void write_parts_and_exit() const noexcept {
        ::alarm(seconds_max);
        const int errors = ::dup(STDERR_FILENO), nowhere = ::open("/dev/null", O_WRONLY);
        for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) ::dup2(nowhere, stream);
        for (const part& text : parts_)
            if (text) write_all(errors, text() + "\n");
        ::_exit(0);
    }
    static void write_all(int descriptor, std::string_view text) {
        while (!text.empty()) {
            const ssize_t written = ::write(descriptor, text.data(), text.size());
            if (written <= 0) return;
            text.remove_prefix(static_cast<std::size_t>(written));
        }
    }
    void restore_handlers() const {
        for (std::size_t i = 0; i < signals.size(); ++i) ::sigaction(signals[i], &former_[i], nullptr);
    }

    static inline const crash_report* active_ = nullptr;
    static inline sigjmp_buf* resume_at_ = nullptr;

    std::array<part, 2> parts_;
    pid_t process_ = ::getpid();
    std::unique_ptr<std::byte[]> stack_{new std::byte[stack_bytes]};  // uninitialised, so it takes no memory yet
    stack_t former_stack_{};
    std::array<struct sigaction, signals.size()> former_{};
};

}  // namespace lockstep::sim::detail
