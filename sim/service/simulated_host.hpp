// The node_host of a simulated process. Its event loop is the sim_runtime of that process.
#pragma once

#include <sim/service/process_loop.hpp>
#include <sim/service/tapped_node.hpp>

#include <lockstep/cluster/embed/node_host.hpp>

#include <memory>
#include <mutex>
#include <utility>

namespace lockstep::sim::detail {

/// It ends in two steps, once its process has died: kill_node() while the runtime exists, and close() afterwards.
class simulated_host final : public embed::node_host {
public:
    using node_maker = unique_function<std::unique_ptr<tapped_node>(const report_handler&)>;

    simulated_host(sim_runtime& runtime, std::shared_ptr<process_loop> loop, node_maker make, report_handler reports,
                   wait_tap tap)
        : node_host(std::move(reports)), runtime_(runtime), loop_(std::move(loop)), make_(std::move(make)),
          tap_(std::move(tap)) {}

    /// The taps of the node get the result.
    void start_node() { start(std::make_shared<unheard_call>()); }
    /// Precondition: between start_node() and kill_node().
    const raft::core* core() const { return static_cast<const tapped_node*>(any_node())->core(); }
    /// True once, after the node has stopped. The caller must then end the process.
    bool take_stop() noexcept { return std::exchange(has_stopped_, false); }

    void kill_node() {
        end();
        destroy_node();
    }
    void close() override { finish(); }

    /// A wait for a status never reaches the node and its taps, so it is tapped here.
    void watch_status(std::shared_ptr<embed::call> waiting, task_type look) override {
        look();
        if (waiting->is_done()) return;
        const auto ended = std::make_shared<wait_tap::result_type>(tap_("async_wait_status"));
        waiting->on_cancel = [ended, call = waiting.get()] { (*ended)(call->cancelled_with, {}); };
        node_host::watch_status(waiting, [ended, call = waiting.get(), look_again = std::move(look)] {
            look_again();
            if (call->is_done()) (*ended)({}, "done");
        });
    }

private:
    class unheard_call final : public embed::completion<> {
        void deliver(error_code) override {}
    };

    void wake(std::unique_lock<std::mutex>& inbox) override {
        inbox.unlock();
        run_soon([this] { run_inbox(); });
    }
    void run_soon(task_type work) override {
        if (loop_->admits_caller()) runtime_.post(std::move(work));
    }
    timer_id run_after(duration delay, task_type work) override {
        return runtime_.schedule(deadline_after(runtime_.now(), delay), std::move(work));
    }
    void cancel_timer(timer_id timer) override { runtime_.cancel(timer); }
    embed::made_node make_node(report_handler reports) override { return {make_(reports)}; }
    void wind_down() override { has_stopped_ = true; }

    sim_runtime& runtime_;
    const std::shared_ptr<process_loop> loop_;
    node_maker make_;
    wait_tap tap_;
    bool has_stopped_ = false;
};

}  // namespace lockstep::sim::detail
