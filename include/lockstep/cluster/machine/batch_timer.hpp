// Lets work wait for a moment, so that more of it shares one message, one write or one change of thread.
#pragma once

#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class batch_timer {
public:
    /// `wait_max` counts from the last batch. So work that comes seldom never waits.
    batch_timer(Member& member, Runtime& rt, duration wait_max) : member_(member), rt_(rt), wait_max_(wait_max) {
        static_assert(detail::basic_member<Member>);
    }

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
        end_ = rt_.now() + wait_max_;
    }
    /// Call before this object is destroyed.
    void stop() { rt_.cancel(std::exchange(timer_, 0)); }

private:
    Member& member_;
    Runtime& rt_;
    duration wait_max_;
    time_point end_{};
    timer_id timer_ = 0;
};

}  // namespace lockstep
