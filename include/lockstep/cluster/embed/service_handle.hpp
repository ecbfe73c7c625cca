// The calls that start and stop a `cluster`, a `shared_folder` or a `group_host`.
#pragma once

#include <lockstep/cluster/embed/fitting_callback.hpp>
#include <lockstep/cluster/embed/initiation.hpp>
#include <lockstep/cluster/embed/threaded_host.hpp>
#include <lockstep/cluster/embed/within.hpp>

#include <boost/asio/async_result.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep::embed {

/// `Node` derives from hosted_service.
///
/// Thread safety: any thread may call any function, also at the same time as others. Each call completes exactly once,
/// on the executor of its handler, and never inside the call. Until then it keeps work on that executor. A call that is
/// cancelled through its slot completes with operation_aborted. A call to a node that does not run completes with
/// errc::halted. When the time of `within` is up, a call ends as if it were cancelled, but with errc::timed_out.
/// docs/reference.md lists all errors.
template <class Node>
class service_handle {
public:
    using executor_type = boost::asio::any_io_executor;

    service_handle(const service_handle&) = delete;
    service_handle& operator=(const service_handle&) = delete;

    /// The executor of handlers that have none of their own.
    executor_type get_executor() const noexcept { return executor_; }
    /// Why the start failed or the node stopped by itself, in one line. Otherwise empty.
    std::string failure() const { return host_->failure(); }

    /// Opens the directory, loads the snapshot and listens. Does not wait for a leader. A node starts only once. After
    /// an error, failure() says why: see docs/reference.md.
    template <class Token>
    auto async_start(Token&& token) {
        return async_start(lockstep::detail::no_limit, std::forward<Token>(token));
    }
    /// A node that has not started in time ends.
    template <class Token>
    auto async_start(within time, Token&& token) {
        return ask_host(&node_host::start, time, std::forward<Token>(token));
    }
    /// Takes no new calls, and waits for the commands under way. Then it hands leadership over, completes all pending
    /// calls, and frees the port and the directory. The destructor also stops the node, but without a handover.
    template <class Token>
    auto async_stop(Token&& token) {
        return async_stop(lockstep::detail::no_limit, std::forward<Token>(token));
    }
    /// The stop goes on after errc::timed_out. The limit does not cover the last step, in which the threads end.
    template <class Token>
    auto async_stop(within time, Token&& token) {
        return ask_host(&node_host::stop, time, std::forward<Token>(token));
    }
    /// Waits until the node has ended. The error is the cause, if it was not asked to stop.
    template <class Token>
    auto async_stopped(Token&& token) {
        return async_stopped(lockstep::detail::no_limit, std::forward<Token>(token));
    }
    template <class Token>
    auto async_stopped(within time, Token&& token) {
        return ask_host(&node_host::await_end, time, std::forward<Token>(token));
    }

protected:
    service_handle(executor_type executor, node_factory make, report_handler reports)
        : executor_(std::move(executor)), host_(threaded_host::launch(executor_, std::move(make), std::move(reports))) {
    }
    service_handle(executor_type executor, std::shared_ptr<node_host> host)
        : executor_(std::move(executor)), host_(std::move(host)) {}
    /// Stops the node without handing leadership over, and completes all pending calls.
    ~service_handle() { host_->close(); }

    const std::shared_ptr<node_host>& runner() const noexcept { return host_; }

    /// Starts a call. If the node runs, `begin(host, node, call_ptr<Values...>)` runs on its thread. `finish` turns
    /// `Values` into the arguments of `Signature`: see handler_operation.
    template <class Signature, class... Values, class Begin, class Token, class Finish = pass_on>
    auto on_node(Begin begin, Token&& token, Finish finish = {}) {
        auto if_running = [run = std::move(begin)](node_host& host, call_ptr<Values...> c) mutable {
            if (hosted_service* node = host.node()) run(host, static_cast<Node&>(*node), std::move(c));
            else c->fail(errc::halted);
        };
        return on_host<Signature, Values...>(std::move(if_running), std::forward<Token>(token), std::move(finish));
    }
    /// Like on_node(), for a call whose time limit the node does not watch itself.
    template <class Signature, class... Values, class Begin, class Token>
    auto on_node_within(within time, Begin begin, Token&& token) {
        auto if_running = [time, run = std::move(begin)](node_host& host, call_ptr<Values...> c) mutable {
            hosted_service* const node = host.node();
            if (!node) return c->fail(errc::halted);
            host.limit_time(c, time.limit);
            run(host, static_cast<Node&>(*node), std::move(c));
        };
        return on_host<Signature, Values...>(std::move(if_running), std::forward<Token>(token));
    }

private:
    struct host_request {
        void operator()(node_host& host, call_ptr<> c) const {
            host.limit_time(c, time.limit);
            (host.*function)(std::move(c));
        }
        void (node_host::*function)(call_ptr<>);
        within time;
    };

    template <class Token>
    auto ask_host(void (node_host::*function)(call_ptr<>), within time, Token&& token) {
        return on_host<void(error_code)>(host_request{function, time}, std::forward<Token>(token));
    }

    template <class Signature, class... Values, class Begin, class Token, class Finish = pass_on>
    auto on_host(Begin begin, Token&& token, Finish finish = {}) {
        if constexpr (lockstep::detail::is_wrong_callback<Token, Signature>)
            lockstep::detail::ask_for_callback<Signature>();
        else
            return boost::asio::async_initiate<Token, Signature>(initiation<Values...>{executor_, host_}, token,
                                                                 std::move(begin), std::move(finish));
    }

    executor_type executor_;
    std::shared_ptr<node_host> host_;
};

}  // namespace lockstep::embed
