// The log of a running node. A separate thread writes it, so that a stopped terminal or a full pipe never blocks the
// node.
#pragma once

#include <lockstep/base/time.hpp>

#include <spdlog/async_logger.h>
#include <spdlog/details/thread_pool.h>

#include <cstddef>
#include <memory>
#include <string>

namespace program {

class run_log {
public:
    /// The maximum number of queued lines. If there are more, the oldest are dropped and counted.
    static constexpr std::size_t lines_max = 1024;
    static constexpr lockstep::duration end_max = std::chrono::seconds(1);

    /// `prefix` follows the time in each line. Lines below `level` are not written.
    run_log(const std::string& prefix, const std::string& level);

    spdlog::logger& lines() { return *out_; }
    void set_prefix(const std::string& prefix) { out_ = out_->clone(prefix); }
    /// Writes "lockstep: <line>" to standard error. Returns 1, the exit status of a failure.
    int complain(const std::string& line);

    /// Waits up to `end_max` until all lines are written, and returns `code`. If some are not written by then, it ends
    /// the process with `code`.
    int end(int code);

private:
    std::shared_ptr<spdlog::details::thread_pool> writer_;
    std::shared_ptr<spdlog::logger> out_;
    std::shared_ptr<spdlog::async_logger> errors_;
};

}  // namespace program
