// The pending calls of a `gatherer`: those of the batch in flight, and those that wait for a later batch.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/embed/within.hpp>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::embed {

template <class T>
concept is_vector = std::same_as<T, std::vector<typename T::value_type, typename T::allocator_type>>;

template <class Machine>
concept applies_batches = is_vector<typename Machine::command> && is_vector<typename Machine::answer>;

/// Its owner is its next step: the posted send(), or the handler of the batch in flight. That step also keeps work on
/// the node's executor. Users' handlers are always posted, so none runs inside a function of this class.
///
/// `Timer` is lockstep::steady_timer. Until a call has a time limit of its own, no timer exists and no clock is read.
template <class Node, class Timer>
class gathered_calls : public std::enable_shared_from_this<gathered_calls<Node, Timer>> {
public:
    using command = typename Node::command::value_type;
    using answer = typename Node::answer::value_type;

    static constexpr std::size_t waiting_batches_max = 16;

    gathered_calls(Node& node, std::size_t commands_max)
        : node_(node), executor_(node.get_executor()), commands_max_(commands_max) {}

    template <class Handler>
    void add(command c, std::optional<duration> limit, Handler handler) {
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        caller from{++last_ticket_, on_its_executor(std::move(handler))};
        if (slot.is_connected()) slot.assign(cancellation{this->weak_from_this(), from.ticket});
        if (waiting_.size() / waiting_batches_max >= commands_max_) return complete(from, errc::would_block);
        if (limit) set_deadline(from, *limit);
        waiting_.push_back({std::move(from), std::move(c)});
        send_soon();
    }

    /// The node is not used afterwards.
    void cancel_all() {
        for (caller& each : sent_) complete(each, errc::outcome_unknown);
        for (waiting_call& each : waiting_) complete(each.from, boost::asio::error::operation_aborted);
        waiting_.clear();
        abandon_batch_.emit(boost::asio::cancellation_type::terminal);
    }

private:
    using answer_function = unique_function<void(error_code, answer)>;

    struct caller {
        std::uint64_t ticket;     ///< rises with each call
        answer_function handler;  ///< empty once the call is complete
        std::optional<time_point> deadline{};
        bool is_pending() const noexcept { return static_cast<bool>(handler); }
        bool is_late(time_point now) const noexcept { return is_pending() && deadline && *deadline <= now; }
    };
    struct waiting_call {
        caller from;
        command what;
        bool ends_batch = false;  ///< it is the last of one half of a refused batch
        std::uint64_t ticket() const noexcept { return from.ticket; }
    };
    struct cancellation {
        void operator()(boost::asio::cancellation_type type) const {
            using enum boost::asio::cancellation_type;
            if (const auto alive = calls.lock(); alive && type != none)
                alive->cancel(ticket, /*only_without_effect=*/type == total);
        }
        std::weak_ptr<gathered_calls> calls;
        std::uint64_t ticket;
    };

    /// Returns a function to be called on the node's executor.
    template <class Handler>
    answer_function on_its_executor(Handler handler) const {
        auto own = boost::asio::get_associated_executor(handler, executor_);
        auto plain = [h = std::move(handler)](error_code error, answer a) mutable {
            std::move(h)(error, std::move(a));
        };
        if constexpr (std::same_as<decltype(own), boost::asio::any_io_executor>)
            if (own == executor_) return plain;
        boost::asio::executor_work_guard<decltype(own)> guard(own);
        return [work = std::move(guard), inner = std::move(plain)](error_code error, answer a) mutable {
            boost::asio::dispatch(work.get_executor(), with_result(std::move(inner), error, std::move(a)));
        };
    }
    template <class Function>
    static auto with_result(Function function, error_code error, answer a) {
        return [f = std::move(function), error, value = std::move(a)]() mutable { f(error, std::move(value)); };
    }

    void complete(caller& c, error_code error, answer a = answer()) {
        if (c.is_pending())
            boost::asio::post(executor_, with_result(std::exchange(c.handler, {}), error, std::move(a)));
    }

    void cancel(std::uint64_t ticket, bool only_without_effect) {
        const auto waiting = std::ranges::lower_bound(waiting_, ticket, {}, &waiting_call::ticket);
        if (waiting != waiting_.end() && waiting->ticket() == ticket) {
            complete(waiting->from, boost::asio::error::operation_aborted);
            waiting_.erase(waiting);
            return;
        }
        const auto sent = std::ranges::find(sent_, ticket, &caller::ticket);
        if (sent == sent_.end() || only_without_effect) return;
        complete(*sent, errc::outcome_unknown);
        abandon_unwanted_batch();
    }
    void abandon_unwanted_batch() {
        if (std::ranges::none_of(sent_, &caller::is_pending))
            abandon_batch_.emit(boost::asio::cancellation_type::terminal);
    }

    // --- time limits -------------------------------------------------------------------------------------------------

    time_point now() const { return time_point(timer_->now().time_since_epoch()); }

    void set_deadline(caller& c, duration limit) {
        if (!timer_) timer_.emplace(executor_);
        c.deadline = deadline_after(now(), limit);
        wake_by(*c.deadline);
    }
    void wake_by(time_point time) {
        if (time >= wake_at_) return;
        wake_at_ = time;
        timer_->expires_at(typename Timer::time_point(time.time_since_epoch()));
        timer_->async_wait([calls = this->weak_from_this()](error_code cancelled) {
            if (const auto self = calls.lock(); self && !cancelled) self->end_late_calls();
        });
    }

    void end_late_calls() {
        const time_point time = now();
        time_point next = never;
        const auto look_at = [&](const caller& c) {
            if (c.is_pending() && !c.is_late(time)) next = std::min(next, c.deadline.value_or(never));
        };
        for (waiting_call& each : waiting_) {
            if (each.from.is_late(time)) complete(each.from, errc::timed_out);
            look_at(each.from);
        }
        std::erase_if(waiting_, [](const waiting_call& each) { return !each.from.is_pending(); });
        std::ranges::for_each(sent_, look_at);
        if (std::ranges::any_of(sent_, [time](const caller& c) { return c.is_late(time); })) recall_batch(time);
        wake_at_ = never;
        wake_by(next);
    }

    /// A total cancellation ends the batch only if it has not left the node, and end_batch() then puts its calls back.
    /// Otherwise the node ignores it in silence. It takes calls in order, so its answer to a later call shows that.
    void recall_batch(time_point time) {
        abandon_batch_.emit(boost::asio::cancellation_type::total);
        node_.async_status([calls = this->weak_from_this(), batch = batches_ended_, time](error_code, const auto&) {
            const auto self = calls.lock();
            if (!self || self->batches_ended_ != batch) return;
            for (caller& each : self->sent_)
                if (each.is_late(time)) self->complete(each, errc::outcome_unknown);
            self->abandon_unwanted_batch();
        });
    }

    /// The node watches the time of a batch only if none of its calls has a limit of its own.
    within limit_batch() {
        if (std::ranges::none_of(sent_, [](const caller& c) { return c.deadline.has_value(); })) return node_.timeout_;
        for (caller& each : sent_)
            if (!each.deadline) set_deadline(each, node_.timeout_.limit);
        return lockstep::detail::no_limit;
    }

    // --- batches -----------------------------------------------------------------------------------------------------

    /// The handlers that are already posted run first, so their calls join the batch.
    void send_soon() {
        if (is_send_posted_ || !sent_.empty() || waiting_.empty()) return;
        boost::asio::post(executor_, [self = this->shared_from_this()] { self->send(); });
        is_send_posted_ = true;
    }

    void send() {
        is_send_posted_ = false;
        if (waiting_.empty()) return;
        fill_batch();
        auto start = serialize_batch();
        if (!start) return end_batch(errc::invalid_argument, {});
        auto done = [self = this->shared_from_this()](error_code error, typename Node::answer answers) {
            self->end_batch(error, std::move(answers));
        };
        std::move(start).value()(boost::asio::bind_cancellation_slot(abandon_batch_.slot(), std::move(done)));
    }

    void fill_batch() {
        const std::size_t size = std::min(waiting_.size(), commands_max_);
        batch_.reserve(size);
        sent_.reserve(size);
        for (bool is_complete = false; !is_complete; waiting_.pop_front()) {
            waiting_call& next = waiting_.front();
            batch_.push_back(std::move(next.what));
            sent_.push_back(std::move(next.from));
            is_complete = next.ends_batch || sent_.size() == size;
        }
    }

    /// Returns the node's call before its start, or none if a command's serialize() throws.
    auto serialize_batch() {
        const within time = limit_batch();
        using prepared = std::optional<decltype(node_.async_apply(batch_, time, boost::asio::deferred))>;
        try {
            return prepared(node_.async_apply(batch_, time, boost::asio::deferred));
        } catch (...) {
            return prepared();
        }
    }

    void end_batch(error_code error, typename Node::answer answers) {
        // Any other error would promise that the commands were not applied.
        if (!error && answers.size() != sent_.size()) error = errc::outcome_unknown;
        const bool is_refused =
            error == errc::too_large || error == errc::newer_format || error == errc::invalid_argument;
        if (is_refused && sent_.size() > 1) {
            put_back(sent_.size() / 2, sent_.size());
            put_back(0, sent_.size() / 2);
        } else if (error == boost::asio::error::operation_aborted) {
            put_back(0, sent_.size());
        } else if (error) {
            for (caller& each : sent_) complete(each, error);
        } else {
            for (std::size_t i = 0; i < sent_.size(); ++i) complete(sent_[i], {}, std::move(answers[i]));
        }
        sent_.clear();
        batch_.clear();
        ++batches_ended_;
        if (error && timer_) end_late_calls();  // of those that were put back
        send_soon();
    }

    /// Makes this part of the batch the next batch, without its cancelled calls.
    void put_back(std::size_t first, std::size_t end) {
        bool is_last = true;
        for (std::size_t i = end; i > first; --i)
            if (sent_[i - 1].is_pending())
                waiting_.push_front({std::move(sent_[i - 1]), std::move(batch_[i - 1]), std::exchange(is_last, false)});
    }

    Node& node_;
    const boost::asio::any_io_executor executor_;
    const std::size_t commands_max_;
    std::uint64_t last_ticket_ = 0;
    std::deque<waiting_call> waiting_;
    typename Node::command batch_;  ///< the commands in flight
    std::vector<caller> sent_;      ///< their callers, in the same order
    boost::asio::cancellation_signal abandon_batch_;
    bool is_send_posted_ = false;
    std::uint64_t batches_ended_ = 0;
    std::optional<Timer> timer_;
    time_point wake_at_ = never;  ///< of the timer's pending wait
};

}  // namespace lockstep::embed
