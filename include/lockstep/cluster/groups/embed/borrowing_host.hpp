// The node_host of a group. It runs on the thread of a group_host, the *lender*, and never blocks that thread.
//
// It always finishes before its lender does. So its tasks run either on that thread, or after they can change nothing.
#pragma once

#include <lockstep/cluster/embed/threaded_host.hpp>
#include <lockstep/cluster/groups/embed/hosted_groups.hpp>
#include <lockstep/os/worker_pool.hpp>

#include <exception>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace lockstep::embed {

class borrowing_host final : public node_host {
public:
    /// For any thread. The lender's service is a hosted_groups.
    static std::shared_ptr<borrowing_host> launch(std::shared_ptr<threaded_host> lender, group_id group,
                                                  group_factory make, report_handler reports) {
        auto guest = std::make_shared<borrowing_host>(std::move(lender), group, std::move(make), std::move(reports));
        guest->lender_->post([guest] {
            guest->lender_end_ = std::make_shared<lender_end>(guest);
            guest->lender_->await_end(guest->lender_end_);
        });
        return guest;
    }
    borrowing_host(std::shared_ptr<threaded_host> lender, group_id group, group_factory make, report_handler reports)
        : node_host(lender->reporter().relay_to(std::move(reports))), lender_(std::move(lender)), group_(group),
          make_(std::move(make)) {}

    void close() override {
        post([this] { end(); });
        // A read may drop the last reference to the handle, and the end waits for that read.
        if (lender_->waits_for_this_thread() || lockstep::detail::worker_pool::runs_in_this_thread()) return;
        has_finished_.wait();
        lender_->reporter().flush();
    }
    bool runs_in_this_thread() const noexcept override { return lender_->runs_in_this_thread(); }

    // --- for the lender ----------------------------------------------------------------------------------------------

    using node_host::hand_over_and_end;

    /// The lender's event loop has stopped. abandon() must follow.
    void halt(error_code cause) {
        is_orphan_ = true;
        end(cause, cause ? "the host has stopped: " + lender_->failure() : std::string());
        if (any_node() && !is_closing_) any_node()->stop();
    }
    /// The lender's workers have stopped too. Blocking.
    void abandon() {
        if (any_node()) any_node()->abandon_calls();
        leave();
    }

private:
    /// Ends a group that has no node when its lender ends. It also keeps the group alive until that has finished.
    class lender_end final : public completion<> {
    public:
        explicit lender_end(std::shared_ptr<borrowing_host> guest) : guest_(std::move(guest)) {}
        void withdraw() {
            end();
            guest_.reset();
        }

    private:
        void deliver(error_code cause) override {
            const auto guest = std::move(guest_);
            guest->halt(cause);
            guest->abandon();
        }
        std::shared_ptr<borrowing_host> guest_;
    };

    std::shared_ptr<borrowing_host> self() { return std::static_pointer_cast<borrowing_host>(shared_from_this()); }

    void run_soon(task_type work) override { lender_->run_soon(std::move(work)); }
    timer_id run_after(duration delay, task_type work) override { return lender_->run_after(delay, std::move(work)); }
    void cancel_timer(timer_id timer) override { lender_->cancel_timer(timer); }
    void wake(std::unique_lock<std::mutex>& inbox) override {
        const auto guest = self();
        inbox.unlock();
        lender_->post([guest] { guest->run_calls(); });
    }
    void run_calls() {
        try {
            run_inbox();
        } catch (const std::exception& e) {
            end(errc::other, std::string("this node stops after an exception: ") + e.what());
        }
    }

    made_node make_node(report_handler reports) override {
        auto* const host = static_cast<hosted_groups*>(lender_->node());
        if (!host) return {nullptr, "the host does not run", {}, errc::halted};
        if (start_result why = host->refusal_of(group_); why.code) return {nullptr, std::move(why.text), {}, why.code};
        made_node made = make_(host->parts(), std::move(reports));
        if (made.node) {
            host->admit(group_, self());
            admitted_by_ = host;
        }
        return made;
    }

    void wind_down() override {
        if (!is_orphan_) run_soon([guest = self()] { guest->close_node(); });
    }
    void close_node() {
        is_closing_ = true;
        if (any_node()) static_cast<hosted_group*>(any_node())->end([this] { leave(); });
        else leave();
    }
    void leave() {
        const auto keep = self();
        destroy_node();
        if (admitted_by_) admitted_by_->leave(group_);
        lender_end_->withdraw();
        finish();
        finished_.set_value();
    }

    const std::shared_ptr<threaded_host> lender_;
    const group_id group_;
    group_factory make_;
    std::shared_ptr<lender_end> lender_end_;
    hosted_groups* admitted_by_ = nullptr;
    bool is_orphan_ = false;   ///< the lender's event loop runs no more
    bool is_closing_ = false;  ///< the node has stopped, and a worker may be using it
    std::promise<void> finished_;
    const std::future<void> has_finished_ = finished_.get_future();
};

}  // namespace lockstep::embed
