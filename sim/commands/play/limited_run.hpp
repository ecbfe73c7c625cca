// Runs one scenario of the playground in a child process, and kills the child when it exceeds a limit.
#pragma once

#include <sim/commands/play/play_request.hpp>
#include <sim/commands/play/played_run.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::sim::commands {

class limited_run : public std::enable_shared_from_this<limited_run> {
public:
    /// Called once, with the trace or with one line that says why there is none.
    using handler = std::function<void(bool is_trace, std::string text)>;

    limited_run(boost::asio::io_context& loop, play_limits limits, handler done)
        : output_(loop), timer_(loop), limits_(limits), done_(std::move(done)) {}

    void start(const std::string& scenario_text) {
        int ends[2];
        if (::pipe(ends) != 0) return cannot_start(errno);
        output_.assign(ends[0]);
        const pid_t parent = ::getpid();
        child_ = ::fork();
        if (child_ == 0) play_and_exit(scenario_text, ends[1], parent);
        const int error = errno;
        ::close(ends[1]);
        if (child_ < 0) return cannot_start(error);
        read();
        watch();
    }

    /// Has no effect on a run that is over.
    void stop(std::string why) {
        if (!done_) return;
        ::kill(child_, SIGKILL);
        ::waitpid(child_, nullptr, 0);
        answer(false, std::move(why));
    }

private:
    static constexpr std::chrono::milliseconds watch_interval{50};
    static constexpr std::size_t piece_bytes = 1 << 16;

    void read() {
        output_.async_read_some(boost::asio::buffer(piece_),
                                [self = shared_from_this()](boost::system::error_code error, std::size_t size) {
                                    if (!self->done_) return;
                                    if (error) self->ended();
                                    else self->take(size);
                                });
    }
    void take(std::size_t size) {
        if (said_.size() + size > play_trace_mib_max << 20)
            return stop("the trace is larger than " + std::to_string(play_trace_mib_max) + " MiB; shorten the run");
        said_.append(piece_.data(), size);
        read();
    }
    void ended() {
        int status = 0;
        ::waitpid(child_, &status, 0);
        if (WIFSIGNALED(status)) answer(false, std::string("a signal ended the run: ") + ::strsignal(WTERMSIG(status)));
        else answer(WEXITSTATUS(status) == 0, std::move(said_));
    }

    void watch() {
        if (std::chrono::steady_clock::now() - began_ > limits_.time)
            return stop("the run takes too long; shorten it, or start `play` with a higher --time-limit");
        if (resident_mib() > limits_.memory_mib)
            return stop("the run needs more than " + std::to_string(limits_.memory_mib) +
                        " MiB; shorten it, or start `play` with more --memory");
        timer_.expires_after(watch_interval);
        timer_.async_wait([self = shared_from_this()](boost::system::error_code) {
            if (self->done_) self->watch();
        });
    }
    /// RLIMIT_AS cannot limit the child, because the program's allocator reserves far more addresses than it uses.
    std::uint64_t resident_mib() const {
        std::uint64_t reserved_pages = 0, resident_pages = 0;
        std::ifstream("/proc/" + std::to_string(child_) + "/statm") >> reserved_pages >> resident_pages;
        return (resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE))) >> 20;
    }

    void cannot_start(int error) {
        answer(false, std::string("cannot start a process for the run: ") + std::strerror(error));
    }
    void answer(bool is_trace, std::string text) { std::exchange(done_, nullptr)(is_trace, std::move(text)); }

    boost::asio::posix::stream_descriptor output_;
    boost::asio::steady_timer timer_;
    play_limits limits_;
    handler done_;  ///< empty once the run is over
    std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
    pid_t child_ = -1;
    std::array<char, piece_bytes> piece_{};
    std::string said_;
};

}  // namespace lockstep::sim::commands
