// A node_host with an event loop and threads of its own.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/cluster/embed/node_host.hpp>
#include <lockstep/cluster/embed/report_thread.hpp>

#include <boost/asio/any_io_executor.hpp>

#include <atomic>
#include <memory>
#include <mutex>
#include <thread>

namespace lockstep::embed {

class threaded_host final : public node_host {
public:
    /// Starts the threads. The node is made by start(). Throws std::system_error if the system cannot create a thread.
    /// The host is closed at the latest when the context of `executor` is destroyed.
    LOCKSTEP_DECL static std::shared_ptr<threaded_host> launch(const boost::asio::any_io_executor& executor,
                                                               node_factory make, report_handler reports);
    LOCKSTEP_DECL threaded_host(node_factory make, std::shared_ptr<report_thread> reporter, report_handler reports);
    LOCKSTEP_DECL ~threaded_host() override;
    threaded_host(const threaded_host&) = delete;
    threaded_host& operator=(const threaded_host&) = delete;

    /// Later calls do nothing.
    LOCKSTEP_DECL void close() override;
    LOCKSTEP_DECL void run_soon(task_type work) override;
    LOCKSTEP_DECL timer_id run_after(duration delay, task_type work) override;
    LOCKSTEP_DECL void cancel_timer(timer_id timer) override;
    bool runs_in_this_thread() const noexcept override { return thread_id_ == std::this_thread::get_id(); }
    /// Whether the node's end waits for the caller, which therefore must not wait for that end.
    bool waits_for_this_thread() const { return runs_in_this_thread() || reporter_->runs_in_this_thread(); }
    report_thread& reporter() const noexcept { return *reporter_; }

private:
    LOCKSTEP_DECL void wake(std::unique_lock<std::mutex>& inbox) override;
    LOCKSTEP_DECL made_node make_node(report_handler reports) override;
    LOCKSTEP_DECL void wind_down() override;
    LOCKSTEP_DECL void run();
    LOCKSTEP_DECL void free_node();

    node_factory make_;
    const std::shared_ptr<report_thread> reporter_;
    std::atomic<std::thread::id> thread_id_{std::thread::id()};  ///< of the event loop, while it runs
    /// Separate from the mutex of the inbox, which the node's thread needs as soon as a caller has woken it.
    std::mutex runtime_mutex_;
    std::unique_ptr<asio_runtime> runtime_;  ///< other threads use it, and this one resets it, only under its mutex
    std::thread thread_;                     ///< guarded by runtime_mutex_
};

}  // namespace lockstep::embed

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/embed/impl/threaded_host.ipp>
#endif
