// Decides when the preferred leader has kept up for long enough to take over. Pure: the caller gives time and chance.
#pragma once

#include <lockstep/base/time.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace lockstep::detail {

/// The pause is random, so that many groups do not move to a returning host at once. Each attempt doubles it, even a
/// successful one: the next leader may prefer another node, or fail again.
class hand_over_timer {
public:
    static constexpr duration first_pause_min = std::chrono::seconds(5);
    static constexpr duration first_pause_max = std::chrono::seconds(15);
    static constexpr int factor_max = 64;
    static constexpr duration forget_after = std::chrono::minutes(30);
    static_assert(forget_after > factor_max * first_pause_max, "nodes that disagree must keep their long pauses");

    /// A longer gap than `silence_max` between two calls of kept_up() restarts the pause.
    explicit hand_over_timer(duration silence_max) noexcept : silence_max_(silence_max) {}

    /// The preferred voter has just shown that it keeps up. `random` chooses the length of a pause that begins now.
    void kept_up(time_point now, std::uint64_t random) noexcept {
        if (due_at_ == never || now - kept_up_at_ > silence_max_) due_at_ = now + factor_ * first_pause(random);
        kept_up_at_ = now;
    }
    /// The next kept_up() begins a new pause.
    void restart() noexcept { due_at_ = never; }
    bool is_due() const noexcept { return kept_up_at_ >= due_at_; }

    void attempted(time_point now) noexcept {
        restart();
        attempted_at_ = now;
        factor_ = std::min(2 * factor_, factor_max);
    }
    /// Call regularly while the preferred voter leads.
    void preferred_leads(time_point now) noexcept {
        if (now - attempted_at_ >= forget_after) factor_ = 1;
    }

private:
    static duration first_pause(std::uint64_t random) noexcept {
        constexpr auto choices = static_cast<std::uint64_t>((first_pause_max - first_pause_min).count()) + 1;
        return first_pause_min + duration(static_cast<duration::rep>(random % choices));
    }

    duration silence_max_;
    int factor_ = 1;
    time_point due_at_ = never;
    time_point kept_up_at_{};
    time_point attempted_at_{};
};

}  // namespace lockstep::detail
