// Runs report handlers on a thread of their own, so that a handler which waits for the node cannot stop the node.
//
// The event loop waits for each handler, so that a report precedes all that the node does next, such as completing a
// call. It goes on without a handler that blocks, and queues the later reports until that has returned.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/cluster/embed/hosted_node.hpp>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>

namespace lockstep::embed {

/// Returns `reports`. For an empty one, returns a handler that prints warnings and errors to stderr.
LOCKSTEP_DECL report_handler or_default(report_handler reports);

class report_thread : public std::enable_shared_from_this<report_thread> {
public:
    /// Long enough that a busy machine does not pass for a handler that blocks.
    static constexpr duration first_patience = std::chrono::seconds(1);
    /// Once a handler has blocked. Short enough that blocking at each report causes no election.
    static constexpr duration later_patience = std::chrono::milliseconds(20);
    static constexpr std::size_t reports_max = 4096;

    /// Throws std::system_error if the system cannot create a thread.
    LOCKSTEP_DECL report_thread();
    ~report_thread() { end(); }
    report_thread(const report_thread&) = delete;
    report_thread& operator=(const report_thread&) = delete;

    /// A handler for the event loop, which passes each report to `reports` on this thread.
    LOCKSTEP_DECL report_handler relay_to(report_handler reports);
    /// Waits until the reports so far are handled. For any other thread.
    LOCKSTEP_DECL void flush();
    /// Waits until all reports are handled, and ends the thread. None may follow.
    LOCKSTEP_DECL void end();
    LOCKSTEP_DECL bool runs_in_this_thread() const;

private:
    struct addressed {
        std::shared_ptr<const report_handler> to;
        report what;
    };

    LOCKSTEP_DECL void pass(addressed next);
    LOCKSTEP_DECL void run();

    mutable std::mutex mutex_;  ///< guards all below but `thread_`
    std::condition_variable changed_;
    std::deque<addressed> waiting_;
    std::uint64_t passed_ = 0;
    std::uint64_t handled_ = 0;
    duration patience_ = first_patience;
    bool is_ending_ = false;
    std::thread::id id_;  ///< of the thread, while it runs
    std::thread thread_;
};

}  // namespace lockstep::embed

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/embed/impl/report_thread.ipp>
#endif
