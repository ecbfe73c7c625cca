// Turns an Asio completion handler into a call, and hands the call to the node's thread.
#pragma once

#include <lockstep/cluster/embed/call.hpp>
#include <lockstep/cluster/embed/node_host.hpp>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_allocator.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/cancellation_type.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include <memory>
#include <optional>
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

template <class Value>
struct held {
    Value value{};
};
template <class... Values>
struct held_values : held<Values>... {};

/// What a call keeps of its caller: the function that begins it, and the handler.
template <class... Values>
class operation : public delivery {
public:
    virtual void begin(call_ptr<Values...> pending) = 0;
    /// Queues `self`, which owns this object, on the handler's executor.
    virtual void post(ready self) = 0;

    error_code error;
    held_values<Values...> values;

protected:
    ~operation() = default;
};

/// Its memory comes from the handler's allocator. That is used inside the initiating call and on the handler's
/// executor, and never on a thread of the node. `finish(handler, error, values...)` calls the handler.
template <class Handler, class Begin, class Finish, class... Values>
class handler_operation final : public operation<Values...> {
    using any_executor = boost::asio::any_io_executor;
    using executor_type = boost::asio::associated_executor_t<Handler, any_executor>;
    using allocator_type = typename std::allocator_traits<
        boost::asio::associated_allocator_t<Handler>>::template rebind_alloc<handler_operation>;
    static constexpr bool is_erased = std::is_same_v<executor_type, any_executor>;
    static constexpr bool can_post =
        boost::asio::is_executor<executor_type>::value ||
        boost::asio::can_require<executor_type, boost::asio::execution::blocking_t::never_t>::value;
    /// Only an any_completion_handler cannot post. Its allocator refers to the handler, which moves.
    static auto allocator_of(const Handler& handler) {
        if constexpr (can_post) return allocator_type(boost::asio::get_associated_allocator(handler));
        else return std::allocator<handler_operation>();
    }

public:
    /// `fallback` is the executor of the node's handle.
    static operation<Values...>* make(Handler handler, Begin&& begin, Finish&& finish, const any_executor& fallback,
                                      node_host& host) {
        auto allocator = allocator_of(handler);
        handler_operation* const memory = allocator.allocate(1);
        try {
            return ::new (static_cast<void*>(memory))
                handler_operation(std::move(handler), std::move(begin), std::move(finish), fallback, host);
        } catch (...) {
            allocator.deallocate(memory, 1);
            throw;
        }
    }

private:
    handler_operation(Handler&& handler, Begin&& begin, Finish&& finish, const any_executor& fallback, node_host& host)
        : work_(boost::asio::get_associated_executor(handler, fallback)), handler_(std::move(handler)),
          begin_(std::move(begin)), finish_(std::move(finish)), host_(host) {
        if constexpr (is_erased) {
            through_ = work_.get_executor();
            is_batched_ = through_ == fallback;
        } else if constexpr (!can_post) {
            through_ = fallback;
        }
    }

    void begin(call_ptr<Values...> pending) override {
        Begin run = std::move(*begin_);  // once the call is complete, another thread frees this object
        begin_.reset();
        run(host_, std::move(pending));
    }

    void post(delivery::ready self) override {
        if (is_batched_) return host_.deliver(through_, std::move(self));
        host_.flush_deliveries();
        if constexpr (is_erased) {
            post_delivery(through_, std::move(self));
        } else if constexpr (can_post) {
            const executor_type executor = work_.get_executor();
            // The thread sanitizer cannot see the reference count of an exception in libstdc++. It reports a race if
            // the promise of use_future frees an exception that the caller has read. So it never frees a failed one.
            if constexpr (has_thread_sanitizer && requires { handler_.get_future(); })
                if (this->error) static_cast<void>(new executor_type(executor));
            // The work lasts until post() has returned, since the context may be destroyed once it has none.
            const boost::asio::executor_work_guard<executor_type> posting(executor);
            boost::asio::post(executor, std::move(self));
        } else {  // the executor of an any_completion_handler may run the handler at once
            boost::asio::post(any_executor(through_), [to = work_.get_executor(), inner = std::move(self)]() mutable {
                boost::asio::dispatch(to, std::move(inner));
            });
        }
    }

    void end(bool calls_handler) override {
        const auto work = std::move(work_);
        Handler handler = std::move(handler_);
        Finish finish = std::move(finish_);
        const error_code outcome = this->error;
        [[maybe_unused]] held_values<Values...> results = std::move(this->values);
        this->~handler_operation();
        allocator_of(handler).deallocate(this, 1);
        if (!calls_handler) return;
        boost::asio::get_associated_cancellation_slot(handler).clear();
        finish(std::move(handler), outcome, std::move(static_cast<held<Values>&>(results).value)...);
    }

    boost::asio::executor_work_guard<executor_type> work_;
    Handler handler_;
    std::optional<Begin> begin_;
    Finish finish_;
    any_executor through_;  ///< gets the post, unless an executor of the handler's own type does
    node_host& host_;
    bool is_batched_ = false;
};

/// The node and a cancellation slot may hold a call for longer than its handler lives. So it is a separate object.
template <class... Values>
class handler_call final : public completion<Values...> {
public:
    handler_call() = default;
    handler_call(const handler_call&) = delete;
    handler_call& operator=(const handler_call&) = delete;
    ~handler_call() override { this->fail(errc::halted); }

    void adopt(operation<Values...>* what) noexcept { owner_.what.reset(what); }
    static void start(node_host& host, std::shared_ptr<handler_call> pending) {
        host.post([c = std::move(pending)]() mutable { c->owned().begin(std::move(c)); });
    }

private:
    operation<Values...>& owned() const noexcept { return static_cast<operation<Values...>&>(*owner_.what); }

    void deliver(error_code error, Values... values) override {
        if (!owner_.what) return;  // the initiation has thrown
        operation<Values...>& what = owned();
        what.error = error;
        ((static_cast<held<Values>&>(what.values).value = std::move(values)), ...);
        what.post(std::move(owner_));
    }

    delivery::ready owner_;
};

struct canceller {
    void operator()(boost::asio::cancellation_type type) const {
        using enum boost::asio::cancellation_type;
        if (type != none) host->cancel(which, /*only_without_effect=*/type == total);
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
        auto pending = std::make_shared<handler_call<Values...>>();
        pending->adopt(handler_operation<std::decay_t<Handler>, Begin, Finish, Values...>::make(
            std::forward<Handler>(handler), std::move(begin), std::move(finish), executor, *host));
        // A future is there to be waited for, and the event loop would wait for itself.
        if constexpr (requires { handler.get_future(); })
            if (host->runs_in_this_thread()) return pending->fail(errc::would_block);
        if (slot.is_connected()) slot.assign(canceller{host, pending});
        handler_call<Values...>::start(*host, std::move(pending));
    }

    executor_type executor;
    std::shared_ptr<node_host> host;
};

}  // namespace lockstep::embed
