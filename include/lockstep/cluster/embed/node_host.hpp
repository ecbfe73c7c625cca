// Runs one node from its start to its end, and takes tasks for it from any thread. A derived class gives it an event
// loop: threaded_host one of its own, borrowing_host that of a host of groups, and the simulator a simulated one.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/embed/call.hpp>
#include <lockstep/cluster/embed/delivery.hpp>
#include <lockstep/cluster/embed/hosted_node.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::embed {

class node_host : public std::enable_shared_from_this<node_host> {
public:
    using task_type = unique_function<void()>;
    static constexpr std::size_t watches_max = 4096;

    virtual ~node_host() = default;
    node_host(const node_host&) = delete;
    node_host& operator=(const node_host&) = delete;

    // --- for any thread ----------------------------------------------------------------------------------------------

    /// Runs the tasks in order on the node's thread. Once that has ended, a task runs inside this call; the functions
    /// below then change nothing.
    LOCKSTEP_DECL void post(task_type task);
    LOCKSTEP_DECL void cancel(std::weak_ptr<call> which, bool only_without_effect = false);
    /// Stops the node at once, and waits for its end unless it is called on the node's thread.
    virtual void close() = 0;
    LOCKSTEP_DECL std::string failure() const;
    /// Whether the caller runs on the node's real event loop, which serves no call while the caller waits.
    virtual bool runs_in_this_thread() const noexcept { return false; }

    // --- for tasks ---------------------------------------------------------------------------------------------------

    /// Null unless the node starts or runs.
    hosted_service* node() const noexcept { return phase_ == phase::running ? node_.get() : nullptr; }
    /// Whether the node runs, and its start has ended. It has then locked its directory.
    bool has_started() const noexcept { return phase_ == phase::running && !starter_; }

    /// Hands `d` over, together with the others of this turn of the loop. `to` is a part of `d`, and equals the executor
    /// of the node's handle.
    LOCKSTEP_DECL void deliver(const boost::asio::any_io_executor& to, delivery::ready d);
    /// Hands them over now, so that they precede a handler on another executor.
    LOCKSTEP_DECL void flush_deliveries();

    /// Cancels the call with errc::timed_out, unless it ends within `limit`.
    LOCKSTEP_DECL void limit_time(const std::shared_ptr<call>& pending, duration limit);

    LOCKSTEP_DECL void start(call_ptr<> started);
    LOCKSTEP_DECL void stop(call_ptr<> stopped);
    LOCKSTEP_DECL void await_end(call_ptr<> ended);
    // These require node().
    LOCKSTEP_DECL void change_members(hosted_node& member, const member_change& change, call_ptr<> changed);
    LOCKSTEP_DECL void invite(hosted_node& member, node_id replaces, newcomer_role role,
                              const call_ptr<std::string>& invited);
    /// Runs `look` now and then regularly, until it has completed the call.
    LOCKSTEP_DECL void watch(std::shared_ptr<call> waiting, task_type look);
    /// Like watch(), and also runs `look` at each event of the node. So `look` may only ask the node for its status.
    LOCKSTEP_DECL virtual void watch_status(std::shared_ptr<call> waiting, task_type look);

protected:
    explicit node_host(report_handler reports) : reports_(std::move(reports)) {}

    /// Makes the event loop call run_inbox(), and unlocks `inbox`. From then on, another thread may destroy the handle.
    virtual void wake(std::unique_lock<std::mutex>& inbox) = 0;
    /// Two make the event loop run `work`. Only that loop calls these three.
    virtual void run_soon(task_type work) = 0;
    virtual timer_id run_after(duration delay, task_type work) = 0;
    virtual void cancel_timer(timer_id timer) = 0;
    virtual made_node make_node(report_handler reports) = 0;
    /// Called once, perhaps from within the node. Must lead to a later call of destroy_node(), and then of finish().
    virtual void wind_down() = 0;

    LOCKSTEP_DECL void run_inbox();
    LOCKSTEP_DECL void hand_over_and_end();
    LOCKSTEP_DECL void end(error_code cause = {}, std::string text = {});
    /// Unlike node(), also while it ends.
    hosted_service* any_node() const noexcept { return node_.get(); }
    LOCKSTEP_DECL void destroy_node();
    LOCKSTEP_DECL void finish();

private:
    enum class phase : std::uint8_t { idle, running, handing_over, ending, ended };
    struct watcher {
        std::shared_ptr<call> waiting;
        task_type look;
        bool wants_events = false;
    };

    LOCKSTEP_DECL static void end_early(call& pending, error_code why);
    LOCKSTEP_DECL void look_and_keep(watcher w);
    LOCKSTEP_DECL void look_again();
    LOCKSTEP_DECL void look_at_event();
    LOCKSTEP_DECL void observe(const report& r);

    const std::shared_ptr<delivery_queue> deliveries_ = std::make_shared<delivery_queue>();
    std::vector<delivery::ready> completed_;  ///< in this turn of the loop
    const boost::asio::any_io_executor* completed_for_ = nullptr;
    report_handler reports_;
    std::unique_ptr<hosted_service> node_;
    phase phase_ = phase::idle;
    error_code cause_;
    call_ptr<> starter_;
    std::deque<call_ptr<>> stoppers_;
    std::deque<call_ptr<>> awaiting_end_;
    std::vector<task_type> spare_inbox_;  ///< empty; it only keeps its memory
    std::deque<watcher> watchers_;        ///< a timer is pending exactly if this is not empty

    mutable std::mutex mutex_;
    std::vector<task_type> inbox_;  ///< guarded by mutex_
    bool is_finished_ = false;      ///< guarded by mutex_
    std::string failure_;           ///< guarded by mutex_
};

}  // namespace lockstep::embed

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/embed/impl/node_host.ipp>
#endif
