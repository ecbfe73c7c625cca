// The cluster as a simulated client sees it: nodes that it can only send requests to. See docs/simulating_a_service.md.
#pragma once

#include <sim/service/remote_link.hpp>

#include <lockstep/cluster.hpp>

#include <boost/asio/awaitable.hpp>

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace detail {

template <class Awaitable>
struct reply_of;
template <class Value>
struct reply_of<boost::asio::awaitable<Value>> {
    using type = std::tuple<error_code, Value>;
};
template <>
struct reply_of<boost::asio::awaitable<void>> {
    using type = std::tuple<error_code>;
};

}  // namespace detail

/// Stands for your own protocol between a client and the nodes. It stays valid until the client's coroutines are gone.
template <class Machine, class Policies = standard_policies>
class remote {
    using node_type = lockstep::cluster<Machine, Policies>;
    template <class F>
    using reply_to = typename detail::reply_of<std::invoke_result_t<F&, node_type&>>::type;

public:
    remote(detail::remote_link& link, node_id client) : link_(link), client_(client), nodes_(link.nodes()) {}
    remote(const remote&) = delete;
    remote& operator=(const remote&) = delete;

    /// All nodes, also those that are down.
    const std::vector<node_id>& nodes() const noexcept { return nodes_; }

    /// Runs `f(cluster&)`, which returns a boost::asio::awaitable, on `node`. Gives `(error_code, value)`, or only the
    /// error for void. The value must be default-constructible. A client may have several calls at a time.
    ///
    /// The request or the reply may be lost or late, and the node may be down or crash. The error is then
    /// errc::outcome_unknown, at `time_limit` or before. A cancelled call gives `asio::error::operation_aborted`.
    /// `f` runs at most once, but may begin or go on after the call has ended. So let it capture by value.
    /// If it throws a system_error of std or Boost, the call gives that code. Any other exception fails the test.
    template <std::invocable<node_type&> F>
    boost::asio::awaitable<reply_to<F>> call(node_id node, duration time_limit, F f) {
        const auto reply = std::make_shared<std::optional<reply_to<F>>>();
        auto work = [kept = std::move(f), reply](void* handle) mutable {
            return serve(std::move(kept), *static_cast<node_type*>(handle), reply);
        };
        return await_reply(node, time_limit, std::move(work), reply);
    }

private:
    template <class F, class Reply>
    static boost::asio::awaitable<void> serve(F f, node_type& node, std::shared_ptr<std::optional<Reply>> reply) {
        static_assert(std::default_initializable<Reply>, "the result of a call needs a default value, for errors");
        if constexpr (std::tuple_size_v<Reply> == 1) {
            co_await std::invoke(f, node);
            reply->emplace();
        } else {
            auto value = co_await std::invoke(f, node);
            reply->emplace(error_code(), std::move(value));
        }
    }

    template <class Reply>
    boost::asio::awaitable<Reply> await_reply(node_id node, duration time_limit, detail::remote_link::request work,
                                              std::shared_ptr<std::optional<Reply>> reply) {
        const error_code error = co_await link_.call(client_, node, time_limit, std::move(work));
        Reply result = error ? Reply() : std::move(**reply);
        std::get<0>(result) = error;
        co_return result;
    }

    detail::remote_link& link_;
    node_id client_;
    std::vector<node_id> nodes_;
};

}  // namespace lockstep::sim
