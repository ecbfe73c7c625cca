// Notices that a node was out of touch, and catches up with the cluster. Until then, the node must not scan: an ignore
// rule may have come meanwhile. Runs on the event loop.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>

#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep {

/// Lifetime: the arguments must outlive this object.
template <class Member, class Runtime, class FileSystem>
class cluster_contact {
public:
    cluster_contact(Member& self, Runtime& rt, FileSystem& fs) : member_(self), rt_(rt), fs_(fs) {
        static_assert(detail::offers_core<Member>);
    }

    bool is_in_touch() {
        if (has_slept()) fall_behind();
        return !is_behind_;
    }

    /// Call with each turn of the member. Returns true once when the node is in touch again. A node that has no rules
    /// goes on scanning while it lacks a leader, so that its edits are ready.
    bool turn(bool has_rules) {
        const bool has_leader = member_.leader() != no_node;
        if (has_slept() || (has_rules && !has_leader)) fall_behind();
        turned_at_ = rt_.now();
        turn_interval_ = member_.turn_interval();
        turned_at_wall_ns_ = fs_.clock_ns();
        if (is_behind_ && has_leader && rt_.now() >= ask_at_) ask();
        return std::exchange(has_returned_, false);
    }

private:
    /// A turn that is this late reveals a stopped process or a paused virtual machine.
    static constexpr duration pause_max = std::chrono::seconds(1);
    /// Only the wall clock runs while a machine is suspended. It may be coarse.
    static constexpr duration wall_pause_max = std::chrono::seconds(3);

    bool has_slept() const {
        return turned_at_ && (rt_.now() - *turned_at_ > turn_interval_ + pause_max ||
                              duration(fs_.clock_ns() - turned_at_wall_ns_) > turn_interval_ + wall_pause_max);
    }

    void fall_behind() {
        is_behind_ = true;
        ask_at_ = rt_.now();
        question_.begin_anew();  // its answer would be outdated
    }

    void ask() {
        ask_at_ = never;
        member_.read_barrier(question_.guard([this](bool is_current, log_index) {
            ask_at_ = rt_.now() + member_.options().turn_interval;
            if (!is_current) return;
            is_behind_ = false;
            has_returned_ = true;
            member_.turn_soon();
        }));
    }

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    std::optional<time_point> turned_at_;
    std::int64_t turned_at_wall_ns_ = 0;
    duration turn_interval_{};  ///< at that turn
    time_point ask_at_{};
    bool is_behind_ = false;
    bool has_returned_ = false;
    lifetime question_;
};

}  // namespace lockstep
