// Lets work wait for a moment, so that more of it shares one message, one write or one change of thread.
#pragma once

#include <lockstep/concepts/runtime.hpp>
#include <lockstep/member/member_concepts.hpp>

#include <chrono>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class batch_timer {
public:
    /// Counts from the last batch. So work that comes seldom never waits.
    static constexpr duration wait_max = std::chrono::milliseconds(3);

    batch_timer(Member& member, Runtime& rt) : member_(member), rt_(rt) { static_assert(detail::basic_member<Member>); }

    /// Whether work may still wait. If so, the member takes a turn when the time is up.
    bool goes_on() {
        if (timer_ != 0) return true;
        if (rt_.now() >= end_) return false;
        timer_ = rt_.schedule(end_, [this] {
            timer_ = 0;
            member_.turn_soon();
        });
        return true;
    }
    void batch_left() {
        stop();
        end_ = rt_.now() + wait_max;
    }
    /// Call before this object is destroyed.
    void stop() { rt_.cancel(std::exchange(timer_, 0)); }

private:
    Member& member_;
    Runtime& rt_;
    time_point end_{};
    timer_id timer_ = 0;
};

}  // namespace lockstep
