#pragma once

#include <lockstep/cluster/embed/threaded_host.hpp>

#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/os/signal_free_thread.hpp>

#include <boost/asio/execution_context.hpp>

#include <deque>
#include <exception>
#include <memory>
#include <utility>

namespace lockstep::embed {

/// Closes the hosts of a context that is destroyed. A coroutine may own a node while a pending call of that node owns the
/// coroutine. Only the end of the node breaks this cycle, and the node must not post to a context that is gone.
class host_service final : public boost::asio::execution_context::service {
public:
    // NOLINTNEXTLINE(readability-identifier-naming, bugprone-throwing-static-initialization): Asio asks for it
    static inline boost::asio::execution_context::id id;
    explicit host_service(boost::asio::execution_context& context) : service(context) {}

    void add(const std::shared_ptr<node_host>& host) {
        const std::lock_guard hold(mutex_);
        std::erase_if(hosts_, [](const auto& known) { return known.expired(); });
        hosts_.push_back(host);
    }

private:
    void shutdown() override {
        for (const auto& known : std::exchange(hosts_, {}))
            if (const auto host = known.lock()) host->close();
    }

    std::mutex mutex_;
    std::deque<std::weak_ptr<node_host>> hosts_;
};

LOCKSTEP_DECL std::shared_ptr<threaded_host> threaded_host::launch(const boost::asio::any_io_executor& executor,
                                                                   node_factory make, report_handler reports) {
    auto host = std::make_shared<threaded_host>(std::move(make), std::make_shared<report_thread>(), std::move(reports));
    boost::asio::use_service<host_service>(boost::asio::query(executor, boost::asio::execution::context)).add(host);
    host->thread_ = lockstep::detail::signal_free_thread([host] { host->run(); });
    return host;
}

LOCKSTEP_DECL threaded_host::threaded_host(node_factory make, std::shared_ptr<report_thread> reporter,
                                           report_handler reports)
    : node_host(reporter->relay_to(std::move(reports))), make_(std::move(make)), reporter_(std::move(reporter)),
      runtime_(std::make_unique<asio_runtime>()) {}

LOCKSTEP_DECL threaded_host::~threaded_host() = default;

LOCKSTEP_DECL void threaded_host::close() {
    std::unique_lock hold(runtime_mutex_);
    std::thread thread = std::move(thread_);
    hold.unlock();
    if (!thread.joinable()) return;
    post([this] { end(); });
    // A report handler may destroy the node, and the event loop may drop a function of the user that owns it.
    if (waits_for_this_thread()) thread.detach();
    else thread.join();
}

LOCKSTEP_DECL void threaded_host::run_soon(task_type work) { runtime_->post(std::move(work)); }

LOCKSTEP_DECL timer_id threaded_host::run_after(duration delay, task_type work) {
    return runtime_->schedule(deadline_after(runtime_->now(), delay), std::move(work));
}

LOCKSTEP_DECL void threaded_host::cancel_timer(timer_id timer) { runtime_->cancel(timer); }

LOCKSTEP_DECL void threaded_host::wake(std::unique_lock<std::mutex>& inbox) {
    const std::lock_guard keep_runtime(runtime_mutex_);
    inbox.unlock();
    if (runtime_) runtime_->post([this] { run_inbox(); });
}

LOCKSTEP_DECL made_node threaded_host::make_node(report_handler reports) {
    made_node made = make_(*runtime_, std::move(reports));
    if (made.on_loop.log) runtime_->lend_loop_to(lane::log);
    if (made.on_loop.apply) runtime_->lend_loop_to(lane::scan);  // the lane of an applied_machine
    return made;
}

LOCKSTEP_DECL void threaded_host::wind_down() { runtime_->context().stop(); }

LOCKSTEP_DECL void threaded_host::run() {
    thread_id_ = std::this_thread::get_id();
    try {
        runtime_->run();
    } catch (const std::exception& e) {
        end(errc::other, std::string("this node stops after an exception: ") + e.what());
    }
    free_node();
    finish();
    reporter_->end();
    thread_id_ = std::thread::id();
}

LOCKSTEP_DECL void threaded_host::free_node() {
    if (any_node()) any_node()->stop();
    runtime_->stop();
    if (any_node()) any_node()->abandon_calls();
    destroy_node();
    std::unique_lock hold(runtime_mutex_);
    const std::unique_ptr<asio_runtime> runtime = std::move(runtime_);
    hold.unlock();  // the runtime's queue may hold the last references to calls
}

}  // namespace lockstep::embed
