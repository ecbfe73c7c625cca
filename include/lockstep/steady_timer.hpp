// A timer for code that runs both on real nodes and in the simulator: docs/simulating_a_service.md.
#pragma once

#include <lockstep/cluster/embed/fitting_callback.hpp>
#include <lockstep/cluster/embed/virtual_timer.hpp>

#include <boost/asio/async_result.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <concepts>
#include <cstddef>
#include <utility>
#include <variant>

namespace lockstep {

/// Wraps a boost::asio::steady_timer. On the executor of a simulated process, it follows that node's clock instead.
/// It can be moved, and its destructor cancels its waits.
///
/// Thread safety: only one thread at a time may use a timer.
class steady_timer {
public:
    using executor_type = boost::asio::any_io_executor;
    using duration = std::chrono::steady_clock::duration;
    using time_point = std::chrono::steady_clock::time_point;

    explicit steady_timer(const executor_type& executor) : timer_(timer_on(executor)) {}
    steady_timer(const executor_type& executor, duration time) : steady_timer(executor) { expires_after(time); }
    steady_timer(const executor_type& executor, time_point time) : steady_timer(executor) { expires_at(time); }
    /// The same three, for a context such as an io_context.
    template <std::derived_from<boost::asio::execution_context> Context, class... Expiry>
    explicit steady_timer(Context& context, Expiry... time) : steady_timer(context.get_executor(), time...) {}

    executor_type get_executor() {
        return std::visit([](auto& timer) -> executor_type { return timer.get_executor(); }, timer_);
    }
    /// Takes the place of std::chrono::steady_clock::now(). Times of different nodes cannot be compared.
    time_point now() const {
        const auto* const simulated = std::get_if<embed::virtual_timer>(&timer_);
        return simulated ? simulated->now() : std::chrono::steady_clock::now();
    }
    time_point expiry() const {
        return std::visit([](const auto& timer) { return timer.expiry(); }, timer_);
    }

    // These three end all pending waits with operation_aborted, and count them.

    std::size_t expires_after(duration time) {
        return std::visit([time](auto& timer) { return timer.expires_after(time); }, timer_);
    }
    std::size_t expires_at(time_point time) {
        return std::visit([time](auto& timer) { return timer.expires_at(time); }, timer_);
    }
    std::size_t cancel() {
        return std::visit([](auto& timer) { return timer.cancel(); }, timer_);
    }

    /// Completes with `(error_code)`, and never inside this call. A cancellation of any type ends the wait.
    template <class Token>
    auto async_wait(Token&& token) {
        if constexpr (detail::is_wrong_callback<Token, void(error_code)>) detail::ask_for_callback<void(error_code)>();
        else return boost::asio::async_initiate<Token, void(error_code)>(initiation{this}, token);
    }

private:
    using either_timer = std::variant<boost::asio::steady_timer, embed::virtual_timer>;

    struct initiation {
        using executor_type = steady_timer::executor_type;
        executor_type get_executor() const { return self->get_executor(); }

        template <class Handler>
        void operator()(Handler&& handler) const {
            std::visit([&handler](auto& timer) { timer.async_wait(std::forward<Handler>(handler)); }, self->timer_);
        }

        steady_timer* self;
    };

    static either_timer timer_on(const executor_type& executor) {
        if (embed::virtual_clock* const clock = embed::virtual_clock_service::clock_of(executor))
            return either_timer(std::in_place_type<embed::virtual_timer>, executor, *clock);
        return either_timer(std::in_place_type<boost::asio::steady_timer>, executor);
    }

    either_timer timer_;
};

}  // namespace lockstep
