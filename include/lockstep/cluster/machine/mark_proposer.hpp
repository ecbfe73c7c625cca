// Proposes the marks of a node. A leader proposes the first one, and later ends each window
// whose commands have waited too long for a digest, or for a hash of the state. Every member tells its shapes until the log has them.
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
        if (!state.lacks_hash) hash_at_ = never;
        state_ = std::move(state);
    }
    void leader_came() noexcept { tell_at_ = {}; }

    /// Whether this node will propose no mark unless a command comes.
    bool is_settled() const { return !wants_to_tell() && !wants_to_end_window() && !wants_hash(); }

    /// Do not call while a snapshot is fetched. `may_hash`: the members can afford to hash their states.
    void turn(time_point now, bool may_hash) {
        if (gate_.refused_version() != 0 && !has_reported_) report_refusal();
        if (now >= tell_at_ && member_.leader() != no_node && wants_to_tell()) {
            tell_at_ = now + resend_after_;
            member_.propose({encode_mark({member_.id(), gate_.own()})});
        }
        const auto is_due = [&](time_point& at) {
            if (at == never) at = now + window_time_max_;
            return now >= at;
        };
        const bool ends_window = wants_to_end_window() && is_due(end_window_at_);
        const bool hashes = wants_hash() && (is_due(hash_at_) || ends_window) && may_hash;
        if (!ends_window && !hashes) return;
        end_window_at_ = never;
        if (hashes) hash_at_ = never;
        member_.propose({encode_mark(hashes ? state_mark() : log_mark{})});
    }

    /// The message of a failed machine, with the likely cause if that is a changed command.
    std::string explained(const storage_error& failure) const {
        const std::uint32_t version = failure.code == errc::machine_failed ? gate_.conflicting_version() : 0;
        return version == 0 ? failure.detail : failure.detail + ". " + shape_gate::advice(version);
    }

private:
    bool wants_to_tell() const { return state_.shapes ? must_tell_ : member_.is_leader(); }
    bool leads_others() const { return state_.shapes && member_.is_leader() && !member_.core()->peers().empty(); }
    bool wants_to_end_window() const { return state_.unchecked_after && leads_others(); }
    bool wants_hash() const { return state_.lacks_hash && leads_others(); }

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
    time_point hash_at_ = never;
};

}  // namespace lockstep
