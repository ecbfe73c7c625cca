// Runs scenarios in child processes, so that a crash ends only one run and several runs can proceed in parallel.
#pragma once

#include <sim/core/simulation.hpp>

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace lockstep::sim::commands {

/// Runs a scenario in this process. With `twice`, runs it again and fails if the traces differ. A failed assertion ends
/// the process; see report_crashes_to().
run_result run_here(const scenario& s, bool twice, const run_hooks& hooks = {});

/// Makes the kernel kill this process when its parent ends.
void end_with(pid_t parent);

/// Installs `tell` as the handler for failed assertions and uncaught exceptions. If it returns, the process exits with
/// the exit code of a crash.
void report_crashes_to(std::function<void(const std::string&)> tell);

/// Builds the failure for a crash message. For an assertion, the whole message (condition and location) is also the
/// failure's kind.
failure crash_of(std::string text);

/// Starts a watchdog that reports a crash if run_here() makes almost no progress in 30 seconds of CPU time. This
/// catches endless loops within one event. The world itself catches endless chains of events (events_per_second_max).
void watch_progress();

struct finished_run {
    std::uint64_t number = 0;  ///< start order within its isolated_runs, from 0
    std::uint64_t seed = 0;
    run_result result;
    std::string
        written_out{};  ///< with run_hooks::struck: the scenario's text, with the faults that struck as its faults
};

/// Owns up to `at_once` concurrent child processes. The destructor kills those that are still running.
class isolated_runs {
public:
    explicit isolated_runs(std::size_t at_once) : at_once_(at_once) {}
    ~isolated_runs();
    isolated_runs(const isolated_runs&) = delete;
    isolated_runs& operator=(const isolated_runs&) = delete;

    bool has_room() const noexcept { return running_.size() < at_once_; }
    bool empty() const noexcept { return running_.empty(); }
    /// `hooks` run in the child, and their output is not captured. Precondition: has_room().
    void start(scenario s, bool twice, const run_hooks& hooks = {});
    /// Waits up to `timeout_ms` for a run to finish. Returns nullopt, possibly early, if none has finished.
    std::optional<finished_run> wait(int timeout_ms);

private:
    struct child {
        int pipe = -1;
        std::uint64_t number = 0;
        std::uint64_t seed = 0;
        std::string said;
    };
    finished_run finish(pid_t pid);

    std::size_t at_once_;
    std::uint64_t started_ = 0;
    std::map<pid_t, child> running_;
};

}  // namespace lockstep::sim::commands
