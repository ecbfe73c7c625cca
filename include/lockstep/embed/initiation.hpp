// Turns an Asio completion handler into a call, and hands the call to the node's thread.
#pragma once

#include <lockstep/embed/call.hpp>
#include <lockstep/embed/node_host.hpp>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/cancellation_type.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include <memory>
#include <type_traits>
#include <utility>

namespace lockstep::embed {

#if defined(__SANITIZE_THREAD__)
inline constexpr bool has_thread_sanitizer = true;
#elif defined(__has_feature)
inline constexpr bool has_thread_sanitizer = __has_feature(thread_sanitizer);
#else
inline constexpr bool has_thread_sanitizer = false;
#endif

/// A `Finish` that passes the node's result to the handler as it is.
struct pass_on {
    template <class Handler, class... Values>
    void operator()(Handler&& handler, error_code error, Values&&... values) const {
        std::forward<Handler>(handler)(error, std::forward<Values>(values)...);
    }
};

/// `finish(handler, error, values...)` runs on the handler's executor, and calls the handler.
template <class Handler, class Finish, class... Values>
class handler_call final : public completion<Values...> {
    using executor_type = boost::asio::associated_executor_t<Handler, boost::asio::any_io_executor>;
    static constexpr bool can_post =
        boost::asio::is_executor<executor_type>::value ||
        boost::asio::can_require<executor_type, boost::asio::execution::blocking_t::never_t>::value;

public:
    handler_call(Handler handler, Finish finish, const boost::asio::any_io_executor& fallback)
        : work_(boost::asio::get_associated_executor(handler, fallback)), handler_(std::move(handler)),
          finish_(std::move(finish)), fallback_(can_post ? boost::asio::any_io_executor() : fallback) {}
    handler_call(const handler_call&) = delete;
    handler_call& operator=(const handler_call&) = delete;
    ~handler_call() override { this->fail(errc::halted); }

private:
    void deliver(error_code error, Values... values) override {
        executor_type executor = work_.get_executor();
        // The thread sanitizer cannot see the reference count of an exception in libstdc++. It reports a race if the
        // promise of use_future frees an exception that the caller has read. So there, a failed promise is never freed.
        if constexpr (has_thread_sanitizer && requires { handler_.get_future(); })
            if (error) static_cast<void>(new executor_type(executor));
        auto run = [work = std::move(work_), handler = std::move(handler_), finish = std::move(finish_), error,
                    ... results = std::move(values)]() mutable {
            boost::asio::get_associated_cancellation_slot(handler).clear();
            finish(std::move(handler), error, std::move(results)...);
        };
        if constexpr (can_post) {
            // The work lasts until post() has returned, since the context may be destroyed once it has none.
            const boost::asio::executor_work_guard<executor_type> posting(executor);
            boost::asio::post(executor, std::move(run));
        } else {  // the executor of an any_completion_handler may run the handler at once
            boost::asio::post(fallback_, [to = std::move(executor), inner = std::move(run)]() mutable {
                boost::asio::dispatch(to, std::move(inner));
            });
        }
    }

    boost::asio::executor_work_guard<executor_type> work_;
    Handler handler_;
    Finish finish_;
    boost::asio::any_io_executor fallback_;
};

struct canceller {
    void operator()(boost::asio::cancellation_type type) const {
        if (type != boost::asio::cancellation_type::none) host->cancel(which);
    }
    std::shared_ptr<node_host> host;
    std::weak_ptr<call> which;
};

/// The initiation of every call, for boost::asio::async_initiate(). `begin(host, call)` runs on the node's thread.
template <class... Values>
struct initiation {
    using executor_type = boost::asio::any_io_executor;
    executor_type get_executor() const noexcept { return executor; }

    template <class Handler, class Begin, class Finish>
    void operator()(Handler&& handler, Begin begin, Finish finish) const {
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        call_ptr<Values...> pending = std::make_shared<handler_call<std::decay_t<Handler>, Finish, Values...>>(
            std::forward<Handler>(handler), std::move(finish), executor);
        if (slot.is_connected()) slot.assign(canceller{host, pending});
        host->post([&on = *host, run = std::move(begin), c = std::move(pending)]() mutable { run(on, std::move(c)); });
    }

    executor_type executor;
    std::shared_ptr<node_host> host;
};

}  // namespace lockstep::embed
