// Gathers single commands into batches, for a `cluster` whose command and answer are vectors: docs/calls.md.
#pragma once

#include <lockstep/cluster.hpp>
#include <lockstep/cluster/embed/gathered_calls.hpp>
#include <lockstep/steady_timer.hpp>

#include <boost/asio/async_result.hpp>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

namespace lockstep {

/// Joins single commands into batches. The machine's `command` and `answer` must each be a std::vector, and its apply()
/// must return one answer for each command, in their order. Otherwise the batch ends with errc::outcome_unknown.
///
/// It keeps one batch in flight. Calls that are made meanwhile, or within one handler, share the next batch. No command
/// waits for a timer.
///
/// Thread safety: call, cancel and destroy it only on the node's executor, or while no thread runs that. The executor
/// must run one handler at a time. A `deferred` call must start while the gatherer exists. Handlers run as those of the
/// node do, but their allocators are not used.
template <embed::applies_batches Machine, class Policies = standard_policies>
class gatherer {
public:
    using command = typename Machine::command::value_type;
    using answer = typename Machine::answer::value_type;
    using executor_type = boost::asio::any_io_executor;

    /// `node` must outlive the gatherer. A batch has up to `commands_max` commands; 0 counts as 1.
    explicit gatherer(cluster<Machine, Policies>& node, std::size_t commands_max = 256)
        : node_(node), commands_max_(std::max<std::size_t>(commands_max, 1)) {}
    gatherer(const gatherer&) = delete;
    gatherer& operator=(const gatherer&) = delete;
    /// Cancels all pending calls.
    ~gatherer() {
        if (const auto pending = pending_.lock()) pending->cancel_all();
    }

    executor_type get_executor() const noexcept { return node_.get_executor(); }

    /// Completes with `(error_code, answer)`, like cluster::async_apply(). Commands are applied in the order of their
    /// calls. Those of a batch share its log index and its error. But too_large, newer_format and
    /// invalid_argument (serialize() threw) fail only the command that causes them.
    ///
    /// The error is would_block while 16 full batches wait. A cancelled call ends with operation_aborted before its
    /// batch is sent, and with outcome_unknown afterwards. A command that was sent ignores the cancellation type
    /// `total`.
    ///
    /// `time` counts from this call, and limits no other call of the batch. Once it is up, the error is timed_out if the
    /// command has not left the node, and otherwise outcome_unknown.
    template <class Token>
    auto async_apply(command c, within time, Token&& token) {
        return start(std::move(c), time.limit, std::forward<Token>(token));
    }
    /// The same, but the time limit is cluster_options::timeout, and counts from the moment when the batch is sent.
    template <class Token>
    auto async_apply(command c, Token&& token) {
        return start(std::move(c), std::nullopt, std::forward<Token>(token));
    }

private:
    using calls = embed::gathered_calls<cluster<Machine, Policies>, steady_timer>;

    struct initiation {
        using executor_type = gatherer::executor_type;
        executor_type get_executor() const noexcept { return self->get_executor(); }

        template <class Handler>
        void operator()(Handler&& handler, command c, std::optional<duration> limit) const {
            auto pending = self->pending_.lock();
            if (!pending) self->pending_ = pending = std::make_shared<calls>(self->node_, self->commands_max_);
            pending->add(std::move(c), limit, std::forward<Handler>(handler));
        }

        gatherer* self;
    };

    template <class Token>
    auto start(command c, std::optional<duration> limit, Token&& token) {
        using signature = void(error_code, answer);
        if constexpr (detail::is_wrong_callback<Token, signature>) detail::ask_for_callback<signature>();
        else return boost::asio::async_initiate<Token, signature>(initiation{this}, token, std::move(c), limit);
    }

    cluster<Machine, Policies>& node_;
    const std::size_t commands_max_;
    /// Weak, because a pending handler may own the gatherer, as a coroutine does. Neither would ever be freed.
    std::weak_ptr<calls> pending_;
};

}  // namespace lockstep
