// Proposes the time entries of a leader: one before each batch of commands, and others for the machine's timers.
//
// A command gets a time that was read after the command was sent, or none passes until later. So a lease that its holder
// counts from before it sent the command never ends sooner for the cluster.
#pragma once

#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class time_proposer {
public:
    /// While a timer is set, the time is logged this often. So a change of leader loses little of it.
    static constexpr duration pause_max = std::chrono::seconds(1);
    /// Keeps timers that follow each other closely from flooding the log.
    static constexpr duration pause_min = std::chrono::milliseconds(10);

    time_proposer(Member& member, Runtime& rt, const machine_kind& kind)
        : member_(member), rt_(rt), has_time_(kind.has_time), version_(kind.version) {
        static_assert(detail::offers_core<Member>);
    }

    /// Call whenever the applied state has changed. A machine that gains time raises its version, so the first entry
    /// waits for all members.
    void follow(const mark_state& state, std::uint32_t version_reached) {
        timers_ = state.timers;
        const bool is_agreed = state.shapes && state.shapes->agreed().contains(timed_shape_version);
        runs_ = has_time_ && is_agreed && (timers_.time.has_begun() || version_reached >= version_);
    }

    /// Call before commands enter the consensus core.
    void stamp() {
        if (!counts()) return;
        stamped_ = rt_.now() - began_;
        member_.propose({encode_time_entry({stamped_, version_})});
    }

    void turn() {
        if (!runs_ && timers_.due) return warn_of_standstill();
        if (!counts() || !timers_.due) return;
        const time_point at = began_ + stamped_ + pause();
        if (at <= rt_.now()) return stamp();
        if (std::exchange(wake_at_, at) == at) return;
        rt_.cancel(timer_);
        timer_ = rt_.schedule(at, [this] { member_.turn_soon(); });
    }
    /// Call before this object is destroyed.
    void stop() { rt_.cancel(std::exchange(timer_, 0)); }

private:
    /// Whether this node counts the cluster's time. Begins the count of a new term.
    bool counts() {
        if (!runs_ || !member_.is_leader()) return false;
        if (const term current = member_.core()->current_term(); current != term_) {
            term_ = current;
            began_ = rt_.now();
            stamped_ = {};
        }
        return true;
    }

    void warn_of_standstill() {
        constexpr duration patience = std::chrono::seconds(30);
        if (warn_at_ == time_point{}) warn_at_ = rt_.now() + patience;
        if (rt_.now() < warn_at_ || !member_.is_leader()) return;
        warn_at_ = never;
        member_.observe(report::level::warning, "a timer is set, but the cluster's time has not begun: it waits until "
                                                "every member has run this version of the machine, or was removed");
    }

    /// From the last entry to the next. Precondition: a timer is set.
    duration pause() const {
        const duration unapplied = stamped_ - timers_.time.led_in(term_);
        const cluster_time logged = timers_.time.now + unapplied;
        if (*timers_.due > logged) return std::clamp(*timers_.due - logged, pause_min, pause_max);
        const bool is_served = unapplied > duration::zero() || timers_.is_overdue;
        return is_served ? pause_max : pause_min;
    }

    Member& member_;
    Runtime& rt_;
    const bool has_time_;
    const std::uint32_t version_;
    timer_state timers_;
    bool runs_ = false;
    term term_;           ///< of the next two fields
    time_point began_{};  ///< time_entry::led counts from here
    duration stamped_{};  ///< time_entry::led of the last entry
    timer_id timer_ = 0;
    time_point wake_at_ = never;
    time_point warn_at_{};
};

}  // namespace lockstep
