// A child process that runs this program in another role. Commands and answers are lines sent over pipes.
#pragma once

#include "measure.hpp"

#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

namespace bench {

/// The destructor kills the process. The kernel kills it if the parent dies first.
class child {
public:
    /// Runs this program as `--node ARGUMENTS...`.
    explicit child(const std::vector<std::string>& arguments);
    child(child&& other) noexcept;
    child& operator=(child&&) = delete;
    ~child();

    void tell(const std::string& line);
    /// Returns the next line. Throws `failure` after `limit`, or if the process has exited.
    std::string line(clock::duration limit);
    /// Waits up to `limit` for output. Returns whether a line is buffered or the pipe is readable.
    bool has_line(clock::duration limit);
    pid_t pid() const noexcept { return pid_; }

private:
    std::string who_;
    pid_t pid_ = -1;
    int to_ = -1;
    int from_ = -1;
    std::string buffer_;
};

/// The processor time that these processes have used so far, in microseconds.
double cpu_us_of(const std::vector<std::unique_ptr<child>>& children);

/// Makes the next wait after SIGINT or SIGTERM throw `failure`, so that destructors clean up processes and files.
void catch_interrupts();
/// Waits until `fd` is readable. Returns false after `limit`. Throws `failure` when interrupted.
bool wait_readable(int fd, clock::duration limit);

/// Returns loopback ports that are free at the time of the call.
std::vector<int> free_ports(std::size_t count);

}  // namespace bench
