// What an io_context is to a real process: it runs the handlers and timers of the user's code, here as events of the
// world. It also notices when that code uses a real timer, a socket or a thread.
#pragma once

#include <sim/computer/sim_runtime.hpp>

#include <lockstep/cluster/embed/virtual_timer.hpp>

#include <boost/asio/detail/reactor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <atomic>
#include <deque>
#include <exception>
#include <map>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <thread>
#include <utility>

namespace lockstep::sim::detail {

/// Its executors own it, so a timer or channel that outlives its process stays valid. Once the process has died, it
/// runs no handler, and uses neither the world nor the runtime.
class process_loop final : public embed::virtual_clock, public std::enable_shared_from_this<process_loop> {
public:
    static constexpr duration delay_min = std::chrono::microseconds(1);  ///< before each handler
    static constexpr duration delay_max = std::chrono::microseconds(100);
    static constexpr std::size_t pending_max = 1'000'000;  ///< handlers and waits

    process_loop(world& w, life who, sim_runtime& runtime)
        : world_(w), who_(std::move(who)), runtime_(runtime),
          delays_(w.fork("handlers", mix64(who_->node.value) + who_->number)) {
        boost::asio::use_service<embed::virtual_clock_service>(services()).clock = this;
    }

    boost::asio::any_io_executor get_executor() { return executor(shared_from_this(), /*may_run_inline=*/true); }

    /// Whether the caller may use the simulation. Any thread may ask.
    bool admits_caller() { return is_own_thread() && who_->alive; }

    /// Whether a handler has run since the last call.
    bool take_progress() noexcept { return std::exchange(has_run_, false); }
    /// The first exception that has left a handler.
    const std::exception_ptr& exception() const noexcept { return exception_; }
    bool has_seen_thread() const noexcept { return has_seen_thread_; }
    /// Each timer, socket and signal set of Asio gives its context a reactor. A resolver needs none.
    bool has_real_io() {
        namespace asio = boost::asio;
        return asio::has_service<asio::detail::reactor>(services()) ||
               asio::has_service<asio::detail::resolver_service<asio::ip::tcp>>(services());
    }

    /// Destroys all handlers without running them, and so the frames of all coroutines. Asio posts the unwinding of a
    /// coroutine, and a destructor may start more operations. So it takes several rounds.
    /// Precondition: the process has died.
    void close() {
        waits_.clear();
        // The handlers in strands and channels go last, since a channel cannot be sent to after its shutdown.
        drop_handlers();
        do {
            context_.shutdown();
        } while (drop_handlers() != 0);
        std::unique_lock hold(mutex_);
        is_closed_ = true;
        const std::deque<task> of_other_threads = std::exchange(handlers_, {});
        hold.unlock();
    }

private:
    /// It never runs. On a bare execution_context, a timer of Asio would start a thread.
    struct idle_context : boost::asio::io_context {
        using execution_context::shutdown;
    };

    class executor {
        using blocking = boost::asio::execution::blocking_t;

    public:
        executor(std::shared_ptr<process_loop> loop, bool may_run_inline) noexcept
            : loop_(std::move(loop)), may_run_inline_(may_run_inline) {}
        bool operator==(const executor&) const noexcept = default;

        boost::asio::execution_context& query(boost::asio::execution::context_t) const noexcept {
            return loop_->services();
        }
        executor require(blocking::never_t) const { return {loop_, false}; }
        executor require(blocking::possibly_t) const { return {loop_, true}; }

        template <class Function>
        void execute(Function f) const {
            if (may_run_inline_ && loop_->admits_caller() && loop_->is_in_handler_) loop_->run(std::move(f));
            else loop_->post(std::move(f));
        }

    private:
        std::shared_ptr<process_loop> loop_;
        bool may_run_inline_;
    };

    struct pending_wait {
        timer_id timer;
        unique_function<void(error_code)> done;
    };

    boost::asio::execution_context& services() noexcept { return context_; }

    bool is_own_thread() {
        if (std::this_thread::get_id() == thread_) return true;
        has_seen_thread_ = true;
        return false;
    }

    // --- handlers ----------------------------------------------------------------------------------------------------

    void post(task handler) {
        const bool will_run = admits_caller();
        const std::lock_guard hold(mutex_);
        if (is_closed_) return;
        handlers_.push_back(std::move(handler));
        if (will_run && handlers_.size() == 1) schedule_next();
    }

    /// Empty if no handler waits.
    task take_handler() {
        const std::lock_guard hold(mutex_);
        if (handlers_.empty()) return {};
        if (handlers_.size() + waits_.size() > pending_max)
            exception_ = std::make_exception_ptr(std::length_error("over a million handlers and waits are pending"));
        task first = std::move(handlers_.front());
        handlers_.pop_front();
        if (who_->alive && !handlers_.empty()) schedule_next();
        return first;
    }

    std::size_t drop_handlers() {
        std::size_t count = 0;
        while (take_handler()) ++count;
        return count;
    }

    void schedule_next() {
        world_.after(draw(delays_, delay_min, delay_max), trace_kind::user, who_, 0, [this] {
            is_in_handler_ = true;
            run(take_handler());
            is_in_handler_ = false;
            has_run_ = true;
        });
    }

    void run(const task& handler) {
        try {
            handler();
        } catch (...) {
            if (!exception_) exception_ = std::current_exception();
        }
    }

    // --- the clock ---------------------------------------------------------------------------------------------------

    time_point now() override {
        if (admits_caller()) last_time_ = runtime_.now();
        return last_time_;
    }
    std::uint64_t new_number() override { return ++last_number_; }

    void wait(wait_id id, time_point until, unique_function<void(error_code)> done) override {
        if (!admits_caller()) return post([abandoned = std::move(done)] {});
        // A deadline that comes from a real clock makes two runs differ.
        world_.trace(trace_kind::timer, who_->node, static_cast<std::uint64_t>(until.time_since_epoch().count()));
        const timer_id timer = runtime_.schedule(until, [this, id] { end_wait(id, {}); });
        waits_.try_emplace(id, pending_wait{timer, std::move(done)});
    }

    std::size_t cancel(wait_id first, wait_id last) override {
        if (!admits_caller()) return 0;
        std::size_t count = 0;
        for (auto at = waits_.lower_bound(first); at != waits_.end() && at->first <= last; ++count)
            end_wait((at++)->first, boost::asio::error::operation_aborted);
        return count;
    }

    void end_wait(wait_id id, error_code error) {
        const auto ended = waits_.extract(id);
        runtime_.cancel(ended.mapped().timer);
        ended.mapped().done(error);
    }

    world& world_;
    const life who_;
    sim_runtime& runtime_;
    random_generator delays_;
    idle_context context_;
    std::map<wait_id, pending_wait> waits_;
    std::exception_ptr exception_;
    bool is_in_handler_ = false;
    bool has_run_ = false;

    // Another thread is the user's mistake, but it must not corrupt the run that reports it.
    const std::thread::id thread_ = std::this_thread::get_id();
    std::atomic<bool> has_seen_thread_ = false;
    std::atomic<time_point> last_time_{};
    std::atomic<std::uint64_t> last_number_ = 0;
    std::mutex mutex_;
    std::deque<task> handlers_;  ///< guarded by mutex_
    bool is_closed_ = false;     ///< guarded by mutex_
};

}  // namespace lockstep::sim::detail
