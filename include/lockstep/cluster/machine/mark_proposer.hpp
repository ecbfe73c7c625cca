// Proposes the marks of a node. A leader proposes the first one, and later ends each window
// whose commands have waited too long for a digest. Every member tells its shapes until the log has them.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/machine/shape_gate.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/observer.hpp>

#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class mark_proposer {
public:
    mark_proposer(Member& member, const machine_kind& kind, duration window_time_max, duration resend_after)
        : member_(member), gate_(kind), window_time_max_(window_time_max), resend_after_(resend_after) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member>);
    }

    shape_gate& gate() noexcept { return gate_; }

    /// Call whenever the applied state has changed.
    void follow(mark_state state) {
        if (state.shapes && state.shapes != state_.shapes) {
            gate_.set_agreed(state.shapes->agreed());
            must_tell_ = state.shapes->lacks(member_.id(), gate_.own());
        }
        if (state.unchecked_after != state_.unchecked_after) end_window_at_ = never;
        state_ = std::move(state);
    }
    void leader_came() noexcept { tell_at_ = {}; }

    /// Whether this node will propose no mark unless a command comes.
    bool is_settled() const { return !wants_to_tell() && !wants_to_end_window(); }

    /// Do not call while a snapshot is fetched.
    void turn(time_point now) {
        if (gate_.refused_version() != 0 && !has_reported_) report_refusal();
        if (now >= tell_at_ && member_.leader() != no_node && wants_to_tell()) {
            tell_at_ = now + resend_after_;
            member_.propose({encode_mark({member_.id(), gate_.own()})});
        }
        if (!wants_to_end_window()) return;
        if (end_window_at_ == never) end_window_at_ = now + window_time_max_;
        if (now < end_window_at_) return;
        end_window_at_ = never;
        member_.propose({encode_mark({})});
    }

    /// The message of a failed machine, with the likely cause if that is a changed command.
    std::string explained(const storage_error& failure) const {
        const std::uint32_t version = failure.code == errc::machine_failed ? gate_.conflicting_version() : 0;
        return version == 0 ? failure.detail : failure.detail + ". " + shape_gate::advice(version);
    }

private:
    bool wants_to_tell() const { return state_.shapes ? must_tell_ : member_.is_leader(); }
    bool wants_to_end_window() const {
        return state_.shapes && state_.unchecked_after && member_.is_leader() && !member_.core()->peers().empty();
    }

    void report_refusal() {
        has_reported_ = true;
        member_.observe(report::level::error, "this node refuses commands that would stop other members. " +
                                                  shape_gate::advice(gate_.refused_version()));
    }

    Member& member_;
    shape_gate gate_;
    const duration window_time_max_;
    const duration resend_after_;
    mark_state state_;
    bool must_tell_ = false;
    bool has_reported_ = false;
    time_point tell_at_{};
    time_point end_window_at_ = never;
};

}  // namespace lockstep
