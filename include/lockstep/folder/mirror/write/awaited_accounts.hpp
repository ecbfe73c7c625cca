// Looks up the accounts that fitted paths lack (missing_accounts.hpp). Once one exists, has those paths planned again.
// No event tells of a new account, so this polls. A barrier waits for one round, so that `useradd; lockstep barrier`
// ends with the real owners.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class awaited_accounts {
public:
    /// A round asks for so many accounts, and the next round goes on behind them.
    static constexpr std::size_t accounts_per_round_max = 256;
    static constexpr std::size_t paths_per_turn_max = 4096;

    /// `wake` must lead to a call of turn().
    awaited_accounts(Context& context, unique_function<void()> wake) : context_(context), wake_(std::move(wake)) {}
    awaited_accounts(const awaited_accounts&) = delete;
    awaited_accounts& operator=(const awaited_accounts&) = delete;
    ~awaited_accounts() { context_.rt.cancel(timer_); }

    /// Call only between two pieces of disk work. Returns whether the edit tracker has new entries to plan.
    bool turn() {
        if (found_) return take_round();
        const bool is_for_barrier = context_.flushes.hurry() >= checked_;
        if (is_needed() && !is_asking_ && (timer_ == 0 || is_for_barrier)) begin_round();
        return false;
    }

    /// The oldest barrier generation that still needs a round.
    std::optional<std::uint64_t> oldest_generation() const {
        return is_needed() ? std::optional(checked_) : std::nullopt;
    }

private:
    bool is_needed() const { return local_.has_fitted() && context_.rights.metadata.has_owners(); }

    void begin_round() {
        if constexpr (stores_metadata<typename Context::file_system_type>) {
            is_asking_ = true;
            asked_in_ = context_.generation;
            offload(
                context_.rt, lane::files,
                [&fs = context_.fs, how = context_.rights.metadata.owners, asked = next_accounts()]() mutable {
                    sync::detail::account_book book(fs, how);
                    const auto match = sync::matches_of(book);
                    std::erase_if(asked, [&](const sync::missing_account& one) { return !match(one.kind, one.who); });
                    return std::move(asked);
                },
                alive_.guard([this](sync::missing_accounts found) {
                    found_ = std::move(found);
                    wake_();
                }));
        }
    }

    sync::missing_accounts next_accounts() {
        if (std::exchange(listed_at_, local_.fit_changes()) != local_.fit_changes()) awaited_ = local_.all_missing();
        sync::missing_accounts asked;
        auto at = awaited_.upper_bound(last_asked_);
        while (asked.size() < std::min(awaited_.size(), accounts_per_round_max)) {
            if (at == awaited_.end()) at = awaited_.begin();
            last_asked_ = *at++;
            asked.insert(last_asked_);
        }
        return asked;
    }

    /// The first round also plans the paths whose step the last run still owed.
    bool take_round() {
        const auto exists = [this](const sync::missing_account& one) { return found_->contains(one); };
        std::vector<entry_id> ids;
        if (!found_->empty() || checked_ == 0)
            local_.visit_fitted([&](const sync::local_record& record) {
                if (!record.has_outdated_rights && std::ranges::any_of(record.fit->missing, exists))
                    ids.push_back(record.id);
                else if (record.has_outdated_rights && checked_ == 0) context_.tracker.plan_again(record.id);
                return ids.size() < paths_per_turn_max;
            });
        for (const entry_id id : ids) context_.tracker.outdate_rights(id);
        if (ids.size() < paths_per_turn_max) end_round();
        else wake_();
        return true;
    }

    void end_round() {
        found_.reset();
        is_asking_ = false;
        checked_ = asked_in_;
        context_.rt.cancel(timer_);
        timer_ = context_.rt.schedule(context_.now() + 2 * context_.options.retry_after, alive_.guard([this] {
            timer_ = 0;
            wake_();
        }));
        if (context_.flushes.hurry() >= checked_) wake_();
    }

    Context& context_;
    unique_function<void()> wake_;
    const sync::local_tree& local_ = context_.tracker.local();
    sync::missing_accounts awaited_;
    std::optional<std::uint64_t> listed_at_;  ///< the local tree's fit_changes() when `awaited_` was made
    sync::missing_account last_asked_;
    bool is_asking_ = false;
    std::optional<sync::missing_accounts> found_;  ///< the answer of the round, until all its paths are planned
    std::uint64_t asked_in_ = 0;                   ///< the barrier generation when the round began
    std::uint64_t checked_ = 0;                    ///< the same for the last round that has ended
    timer_id timer_ = 0;
    lifetime alive_;
};

}  // namespace lockstep::detail
