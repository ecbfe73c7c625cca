// The timer that stands in for Asio's on an executor whose context has a clock of its own, as a simulated process has.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/append.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/post.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

namespace lockstep::embed {

/// Keeps the waits of all timers of a context. It lives as long as any executor of that context.
class virtual_clock {
public:
    using wait_id = std::pair<std::uint64_t, std::uint64_t>;  ///< the number of a timer, and that of its wait

    virtual time_point now() = 0;
    /// Higher than all numbers before.
    virtual std::uint64_t new_number() = 0;
    virtual void wait(wait_id id, time_point until, unique_function<void(error_code)> done) = 0;
    /// Ends the waits in [first, last] with operation_aborted, and counts them.
    virtual std::size_t cancel(wait_id first, wait_id last) = 0;

protected:
    ~virtual_clock() = default;
};

class virtual_clock_service final : public boost::asio::execution_context::service {
public:
    static inline boost::asio::execution_context::id id;  // NOLINT(readability-identifier-naming): named by Asio
    explicit virtual_clock_service(boost::asio::execution_context& context) : service(context) {}

    /// Null if the executor runs in real time.
    static virtual_clock* clock_of(const boost::asio::any_io_executor& executor) {
        boost::asio::execution_context& context = boost::asio::query(executor, boost::asio::execution::context);
        if (!boost::asio::has_service<virtual_clock_service>(context)) return nullptr;
        return boost::asio::use_service<virtual_clock_service>(context).clock;
    }

    virtual_clock* clock = nullptr;

private:
    void shutdown() override {}
};

/// The functions behave like those of boost::asio::steady_timer.
class virtual_timer {
    using steady_time = std::chrono::steady_clock::time_point;

public:
    virtual_timer(boost::asio::any_io_executor executor, virtual_clock& clock)
        : executor_(std::move(executor)), clock_(&clock), number_(clock.new_number()) {}
    virtual_timer(virtual_timer&& other) noexcept : virtual_timer(other.executor_, *other.clock_) { swap(other); }
    virtual_timer& operator=(virtual_timer&& other) noexcept {
        virtual_timer(std::move(other)).swap(*this);
        return *this;
    }
    ~virtual_timer() { cancel(); }

    const boost::asio::any_io_executor& get_executor() const noexcept { return executor_; }
    steady_time now() const { return steady_time(clock_->now().time_since_epoch()); }
    steady_time expiry() const { return steady_time(expiry_.time_since_epoch()); }

    std::size_t expires_at(steady_time time) {
        expiry_ = time_point(time.time_since_epoch());
        return cancel();
    }
    std::size_t expires_after(duration time) {
        expiry_ = deadline_after(clock_->now(), time);
        return cancel();
    }
    std::size_t cancel() { return clock_->cancel({number_, 0}, {number_, std::numeric_limits<std::uint64_t>::max()}); }

    template <class Handler>
    void async_wait(Handler handler) {
        const virtual_clock::wait_id id(number_, clock_->new_number());
        if (auto slot = boost::asio::get_associated_cancellation_slot(handler); slot.is_connected())
            slot.assign(cancellation{executor_, clock_, id});
        clock_->wait(id, expiry_, [on = executor_, waiting = std::move(handler)](error_code error) mutable {
            boost::asio::post(on, boost::asio::append(std::move(waiting), error));
        });
    }

private:
    struct cancellation {
        void operator()(boost::asio::cancellation_type type) const {
            if (type != boost::asio::cancellation_type::none) clock->cancel(id, id);
        }
        boost::asio::any_io_executor keeps_clock;
        virtual_clock* clock;
        virtual_clock::wait_id id;
    };

    void swap(virtual_timer& other) noexcept {
        std::swap(executor_, other.executor_);
        std::swap(clock_, other.clock_);
        std::swap(number_, other.number_);
        std::swap(expiry_, other.expiry_);
    }

    boost::asio::any_io_executor executor_;
    virtual_clock* clock_;
    std::uint64_t number_;
    time_point expiry_{};
};

}  // namespace lockstep::embed
