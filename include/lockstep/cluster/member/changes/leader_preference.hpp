// Makes a leader hand over to the option `preferred_leader`. Each second, the leader asks that voter whether it has
// applied the entries that were committed a second ago. So a voter can keep up with a log that never stops growing.
#pragma once

#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/changes/hand_over_timer.hpp>
#include <lockstep/cluster/member/changes/member_progress.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace lockstep::detail {

/// `Member` is a lockstep::member. Runs on the event loop. Without the option, it sends nothing and draws no number.
template <class Member, runtime Runtime>
class leader_preference {
public:
    leader_preference(Member& member, Runtime& rt)
        : member_(member), rt_(rt), preferred_(member.options().preferred_leader),
          timer_(2 * (ask_interval + member.options().turn_interval)) {
        static_assert(offers_core<Member> && offers_log<Member> && offers_monitors<Member> && offers_peers<Member>);
    }

    /// Call a few times a second.
    void turn() {
        if (preferred_ == no_node) return;
        if (member_.leader() == preferred_) timer_.preferred_leads(rt_.now());
        if (member_.is_leader()) warn_unless_voter();
        if (member_.id() == preferred_) warn_if_overlooked();
        if (may_take_over()) ask();
        else timer_.restart();
    }

    /// Only an answer starts a hand-over, because commands would wait in vain for a voter that has just gone.
    void handle(node_id from, const readiness_report& answer) {
        if (from != preferred_) return;
        if (!may_take_over() || !keeps_up(answer)) return timer_.restart();
        timer_.kept_up(rt_.now(), rt_.random());
        if (!timer_.is_due()) return;
        timer_.attempted(rt_.now());
        member_.observe(report::level::info, "handing over to " + node_text(preferred_) + ", the preferred leader");
        member_.step(raft::input::transfer_leadership{preferred_});
    }

    /// Call for each readiness_query.
    void was_asked() noexcept { unasked_since_ = never; }

    /// Call when a peer connects or is dropped.
    void forget(node_id peer) {
        if (peer == preferred_) timer_.restart();
    }

private:
    static constexpr duration ask_interval = std::chrono::seconds(1);
    static constexpr duration unasked_max = 10 * ask_interval;

    const raft::configuration& configuration() const { return member_.core()->configuration().value; }
    bool is_data_voter() const {
        return configuration().voters.contains(preferred_) && configuration().is_of_kind(preferred_, member_kind::data);
    }

    /// False unless this node leads, and neither a hand-over nor a step of a change of members is under way.
    bool may_take_over() const {
        const raft::progress* const replication = member_.progress_of(preferred_);
        if (!replication || !replication->counts || !is_data_voter()) return false;
        const bool keeps_vote = configuration().members.at(preferred_).goal == raft::member_goal::automatic;
        return keeps_vote && member_.core()->may_change_configuration() && can_serve_all();
    }

    /// A leader that reaches fewer members than the present one would leave some without entries.
    bool can_serve_all() const {
        const auto leader = member_.standings().of(member_.leader());
        const auto said = member_.standings().of(preferred_);
        const auto is_served = [&](node_id peer) { return peer == preferred_ || reaches(said, peer); };
        return leader && said && !said->disk_hangs && std::ranges::all_of(leader->linked, is_served);
    }

    bool keeps_up(const readiness_report& answer) const {
        return answer.in_sync && answer.has_room && member_.progress_of(preferred_)->match >= answer.index;
    }

    void ask() {
        if (rt_.now() < ask_at_) return;
        ask_at_ = rt_.now() + ask_interval;
        const log_index expected = std::exchange(sampled_commit_, member_.log().commit_index());
        member_.send(preferred_, member_message{readiness_query{expected}}, channel::urgent);
    }

    void warn_unless_voter() {
        const bool had_warned = std::exchange(has_warned_, !is_data_voter());
        if (had_warned || !has_warned_) return;
        const char* const why = !configuration().members.contains(preferred_) ? "is not a member"
                                : configuration().voters.contains(preferred_) ? "is a witness"
                                                                              : "does not vote";
        member_.observe(report::level::warning,
                        node_text(preferred_) + " is the preferred leader, but " + why + ": other nodes lead");
    }

    /// On the preferred node: whether a leader with the same option would be asking it.
    bool expects_questions() const {
        if (member_.leader() == no_node || member_.is_leader()) return false;
        return member_.core()->is_voter() && is_data_voter() && can_serve_all();
    }

    /// Warns once in each term.
    void warn_if_overlooked() {
        unasked_since_ = expects_questions() ? std::min(unasked_since_, rt_.now()) : never;
        if (unasked_since_ > rt_.now() - unasked_max || overlooked_in_ == member_.current_term()) return;
        overlooked_in_ = member_.current_term();
        member_.observe(report::level::warning,
                        "this node is the preferred leader, but " + node_text(member_.leader()) +
                            " does not prepare to hand over: give every node the same preferred leader");
    }

    Member& member_;
    Runtime& rt_;
    node_id preferred_;
    hand_over_timer timer_;
    time_point ask_at_{};
    log_index sampled_commit_;  ///< the commit index at the last question
    bool has_warned_ = false;
    time_point unasked_since_ = never;
    term overlooked_in_;
};

}  // namespace lockstep::detail
