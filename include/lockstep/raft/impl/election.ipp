#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/raft/quorum.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::raft {

LOCKSTEP_DECL void core::set_role(role r) {
    if (role_ == r) return;
    role_ = r;
    out_.events.push_back(role_changed{role_, hard_.term});
}

LOCKSTEP_DECL void core::set_leader(node_id leader) {
    if (leader_ == leader) return;
    leader_ = leader;
    out_.events.push_back(leader_changed{leader_, hard_.term});
}

LOCKSTEP_DECL void core::rearm_election() {
    const auto low = static_cast<std::uint64_t>(timeout_min(options_, round_trip_).count());
    const auto high = static_cast<std::uint64_t>(timeout_max(options_, round_trip_).count());
    election_deadline_ = now_ + duration(static_cast<duration::rep>(random_.between(low, high)));
}

LOCKSTEP_DECL void core::on(const input::round_trip& r) {
    const duration before = std::exchange(round_trip_, std::clamp(r.longest, duration::zero(), round_trip_max));
    // The running time-out grows too. Otherwise the first election on a long link would end before its answers came.
    if (round_trip_ > before && !is_only_voter()) election_deadline_ += 2 * (round_trip_ - before);
}

LOCKSTEP_DECL void core::on(const input::arriving& a) {
    if (role_ == role::leader) {
        if (progress* const p = find_peer(a.from)) p->heard = now_;
    } else if (leader_ != no_node && a.from == leader_ && now_ - leader_heard_ < options_.arriving_max) {
        // The leader gets no answers while its heartbeats are late, and would take this node for dead.
        if (now_ - leader_heard_ > 2 * options_.heartbeat_interval) send(leader_, heartbeat_reply{});
        leader_noticed_ = now_;
        rearm_election();
    }
}

LOCKSTEP_DECL void core::become_follower(lockstep::term t, node_id leader) {
    LOCKSTEP_ASSERT(t >= hard_.term);
    if (t > hard_.term) {
        sometimes(probe::leader_deposed, role_ == role::leader);
        hard_ = {t, no_node};
        failover_ = failover::none;
        // Votes and acknowledgements of an older term are useless. After a truncation they would be wrong.
        held_until_durable_.clear();
        owes_ack_ = false;
        verified_ = acked_ = log_index{};
    }
    const bool stepped_down = role_ == role::leader;
    if (stepped_down) {
        uncommitted_.clear();
        // The node has received no append in this term; its log holds what it wrote as leader.
        verified_ = acked_ = log_index{};
    }
    if (leader_ != leader || stepped_down) fail_reads();
    set_role(role::follower);
    set_leader(leader);
    if (!stepped_down) return;
    rearm_election();
    end_transfer();
    lease_given_up_ = false;
}

LOCKSTEP_DECL void core::become_pre_candidate() {
    set_role(role::pre_candidate);
    own_vote_counts_ = true;  // a pre-vote is no promise, so it need not be durable
    start_vote({.pre = true, .last_index = log_.last_index(), .last_term = log_.last_term()});
    count_ballots();
}

LOCKSTEP_DECL void core::become_candidate(bool transfer) {
    held_until_durable_.clear();
    owes_ack_ = false;
    verified_ = acked_ = log_index{};
    hard_ = {hard_.term + 1, self_};
    failover_ = failover_ == failover::has_asked ? failover::stands : failover::none;
    set_role(role::candidate);
    own_vote_counts_ = false;
    rearm_election();
    start_vote({.pre = false, .last_index = log_.last_index(), .last_term = log_.last_term(), .transfer = transfer});
}

LOCKSTEP_DECL void core::start_vote(const vote_request& request) {
    const bool pre = request.pre;
    for (auto& p : peers_) {
        p.ballot.reset();
        if (!configuration().value.is_voter(p.id)) continue;
        const lockstep::term asked = pre ? hard_.term + 1 : hard_.term;
        message m{self_, p.id, asked, request};
        // A vote request implies the candidate's vote for itself, so it is sent only once that vote is durable.
        (pre ? out_.send : held_until_durable_).push_back(std::move(m));
    }
}

/// Like every quorum, this one asks only about the ids in each set. So the node counts itself only where it is listed.
LOCKSTEP_DECL void core::count_ballots() {
    const vote_result result = joint_vote(voters_, [&](node_id id) -> std::optional<bool> {
        if (id == self_) return own_vote_counts_ ? std::optional(true) : std::nullopt;
        const progress* const p = find_peer(id);
        return p->counts ? p->ballot : std::nullopt;
    });
    if (result == vote_result::pending) return retry_if_split();
    if (role_ == role::candidate) failover_ = failover::none;
    sometimes(probe::election_lost, result == vote_result::lost);
    if (result == vote_result::lost) become_follower(hard_.term, no_node);
    else if (role_ == role::pre_candidate) become_candidate(/*transfer=*/false);
    else become_leader();
}

LOCKSTEP_DECL void core::become_leader() {
    LOCKSTEP_ASSERT(role_ == role::candidate && hard_.voted_for == self_);
    sometimes(probe::elected_with_uncommitted_tail, log_.last_index() > commit_);
    set_role(role::leader);
    set_leader(self_);
    uncommitted_.clear();
    for (auto& p : peers_) p.reset(log_.last_index(), now_);
    round_times_.clear();
    relies_on_witness_ = false;
    term_begin_ = log_.last_index() + 1;
    log_.append({term_begin_, hard_.term, entry_kind::empty, {}});
    heartbeat_deadline_ = now_ + options_.heartbeat_interval;
    start_round();
}

/// Whether this node believes that there is a working leader, which a new election would depose.
LOCKSTEP_DECL bool core::leader_is_alive() const {
    if (role_ == role::leader || has_promised()) return true;
    return leader_ != no_node && now_ - leader_noticed_ < timeout_min(options_, round_trip_);
}

/// Whether this node must refuse to vote because a leader may hold a lease. By hearing from a leader, a node promises
/// not to elect another for election_timeout_min. The promise also holds in a newer term and after a restart.
LOCKSTEP_DECL bool core::has_promised() const {
    return options_.lease_drift_ppm != 0 && now_ - leader_heard_ < options_.election_timeout_min;
}

LOCKSTEP_DECL bool core::heard_by_quorum() const {
    return joint_vote(voters_, [&](node_id id) -> std::optional<bool> {
               if (id == self_) return true;
               for (const auto& p : peers_)
                   if (p.id == id)
                       return p.counts && now_ - p.heard < timeout_max(options_, round_trip_) + options_.quorum_grace;
               return false;
           }) == vote_result::won;
}

LOCKSTEP_DECL void core::handle(const message& m, const vote_request& v) {
    const bool log_is_current = std::pair(v.last_term, v.last_index) >= std::pair(log_.last_term(), log_.last_index());
    const bool free_to_vote = hard_.voted_for == no_node ? leader_ == no_node : hard_.voted_for == m.from;
    if (v.pre) {
        const bool term_is_open = m.term > hard_.term || (m.term == hard_.term && free_to_vote);
        const bool well = leader_is_alive();
        sometimes(probe::pre_vote_refused_leader_is_well, well);
        const bool goes_first = goes_before(m.from, v);
        const bool granted = may_vote() && term_is_open && log_is_current && !well && !goes_first;
        if (granted) out_.send.push_back({self_, m.from, m.term, vote_reply{.pre = true, .granted = true}});
        else reply(m, vote_reply{.pre = true, .granted = false});
        // The sender may have refused this node earlier, when it did not know yet that the leader is gone.
        if (goes_first) ask_in_failover();
        if (granted) give_way();
        return;
    }
    sometimes(probe::vote_refused_given_to_another, !free_to_vote);
    sometimes(probe::vote_refused_log_is_behind, !log_is_current);
    const bool promised = !v.transfer && has_promised();
    sometimes(probe::vote_refused_promised, promised);
    if (!may_vote() || !free_to_vote || !log_is_current || promised || role_ == role::leader) {
        reply(m, vote_reply{.pre = false, .granted = false});
        return;
    }
    if (role_ == role::pre_candidate) become_follower(hard_.term, no_node);
    hard_.voted_for = m.from;
    rearm_election();
    held_until_durable_.push_back({self_, m.from, hard_.term, vote_reply{.pre = false, .granted = true}});
}

LOCKSTEP_DECL void core::handle(const message& m, const vote_reply& v) {
    progress* const p = find_peer(m.from);
    if (role_ != (v.pre ? role::pre_candidate : role::candidate) || !p->counts) return;
    if (v.granted && m.term != (v.pre ? hard_.term + 1 : hard_.term)) return;
    p->ballot = v.granted;
    count_ballots();
}

}  // namespace lockstep::raft
