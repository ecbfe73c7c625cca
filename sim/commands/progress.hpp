// The progress line for a series of runs. It is printed only if stderr is a terminal.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace lockstep::sim::commands {

inline double seconds_since(std::chrono::steady_clock::time_point begin) {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
}

struct progress {
    std::uint64_t done = 0;
    std::uint64_t wanted = 0;
    std::uint64_t failed = 0;
    double seconds = 0;       ///< since the first run started
    double seconds_left = 0;  ///< until the time limit; negative if there is none
};

/// Formats a bar, the counts, the rate and the remaining time in at most `width` characters.
std::string text_of(const progress& p, std::size_t width);

/// A line on stderr that each update overwrites. The destructor erases it.
class progress_line {
public:
    progress_line();
    ~progress_line();
    progress_line(const progress_line&) = delete;
    progress_line& operator=(const progress_line&) = delete;

    void show(const progress& p);
    /// Erases the line until the next show(). Call before printing anything else.
    void clear();

private:
    bool terminal_;
    bool shown_ = false;
    double last_ = -1;
};

}  // namespace lockstep::sim::commands
