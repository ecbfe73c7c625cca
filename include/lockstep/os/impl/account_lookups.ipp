#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/os/account_lookups.hpp>
#include <lockstep/os/signal_free_thread.hpp>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

namespace lockstep::os::detail {

class account_lookups::state : public std::enable_shared_from_this<state> {
public:
    using question = std::pair<account_kind, system_account>;

    state(resolver resolve, const lookup_limits& limits) : resolve_(std::move(resolve)), limits_(limits) {}

    result<system_account> find(const question& asked) {
        std::unique_lock hold(mutex_);
        if (lookups_.size() >= limits_.answers_max) forget_some();
        const std::shared_ptr<lookup> one = lookups_.try_emplace(asked, std::make_shared<lookup>()).first->second;
        const clock::time_point now = clock::now();
        if (!one->open_since) one->open_since = now;
        if (may_ask(*one, now) && !start_thread(asked, one, now)) {
            hold.unlock();
            return resolve_(asked.first, asked.second);
        }
        answered_.wait_until(hold, one->awaited_until, [&] { return one->answered_at >= now; });
        allowance_ -= std::clamp<duration>(std::min(clock::now(), one->awaited_until) - now, {}, allowance_);
        return best_answer(*one);
    }

private:
    using clock = std::chrono::steady_clock;

    struct lookup {
        std::optional<result<system_account>> answer;
        clock::time_point answered_at;
        /// A caller has gone without an answer. It may return late, after it has built a large file anew.
        bool is_owed = false;
        std::optional<clock::time_point> open_since;  ///< the first call after the latest answer
        bool is_running = false;
        clock::time_point asked_at;
        clock::time_point awaited_until;
    };

    /// Repetitions leave half of the threads to other accounts, which may be local ones.
    bool may_ask(const lookup& one, clock::time_point now) const {
        if (!one.is_running) return threads_ < limits_.threads_max;
        return now - one.asked_at >= limits_.asked_again_after && threads_ < limits_.threads_max / 2;
    }

    bool start_thread(const question& asked, const std::shared_ptr<lookup>& one, clock::time_point now) {
        auto work = [self = shared_from_this(), asked, one, now] {
            self->deliver(*one, now, self->resolve_(asked.first, asked.second));
        };
        try {
            lockstep::detail::signal_free_thread(std::move(work)).detach();
        } catch (const std::system_error&) {
            return false;
        }
        ++threads_;
        allowance_ = std::min<duration>(limits_.wait_max, allowance_ + (now - std::exchange(allowed_at_, now)) / 10);
        one->is_running = true;
        one->asked_at = now;
        one->awaited_until = now + std::max(allowance_, limits_.wait_min);
        return true;
    }

    void deliver(lookup& one, clock::time_point asked_at, result<system_account> answer) {
        {
            const std::lock_guard hold(mutex_);
            --threads_;
            if (asked_at != one.asked_at && asked_at < one.answered_at) return;  // a repetition has overtaken it
            one.answer = std::move(answer);
            one.answered_at = clock::now();
            one.open_since.reset();
            one.is_running = false;
        }
        answered_.notify_all();
    }

    result<system_account> best_answer(lookup& one) const {
        const clock::time_point now = clock::now();
        const bool was_owed = std::exchange(one.is_owed, false);
        if (one.answer && (was_owed || !one.open_since || now - one.answered_at < limits_.kept_for)) return *one.answer;
        one.answer.reset();
        one.is_owed = true;
        const bool is_overdue = one.open_since && now - *one.open_since >= limits_.fails_after;
        return make_error_code(is_overdue ? errc::lookup_failed : errc::lookup_pending);
    }

    void forget_some() {
        std::erase_if(lookups_, [](const auto& one) { return !one.second->is_running; });
    }

    const resolver resolve_;
    const lookup_limits limits_;
    std::mutex mutex_;  ///< guards all that follows
    std::condition_variable answered_;
    std::map<question, std::shared_ptr<lookup>> lookups_;
    std::size_t threads_ = 0;
    duration allowance_ = limits_.wait_max;  ///< for waiting, as of `allowed_at_`
    clock::time_point allowed_at_ = clock::now();
};

LOCKSTEP_DECL account_lookups::account_lookups(resolver resolve, const lookup_limits& limits)
    : state_(std::make_shared<state>(std::move(resolve), limits)) {}

LOCKSTEP_DECL result<system_account> account_lookups::find(account_kind kind, const system_account& key) {
    return state_->find({kind, key});
}

}  // namespace lockstep::os::detail
