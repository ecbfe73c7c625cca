#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/raft/message_sanity.hpp>

#include <algorithm>
#include <utility>
#include <variant>

namespace lockstep::raft {

LOCKSTEP_DECL core::core(const options& o, const initial_state& initial, time_point now)
    : options_(o), self_(initial.self), random_(initial.seed), now_(now), fixed_members_(!initial.configuration),
      disk_(fixed_members_ ? fixed_disk(initial.votes) : initial.disk), configurations_(first_configuration(initial)),
      hard_(initial.hard), log_(initial.base, initial.runs, initial.last_index),
      writes_(initial.hard, initial.last_index), commit_(initial.snapshot.index), snapshot_(initial.snapshot),
      handed_out_(initial.snapshot.index), applied_(initial.snapshot.index) {
    LOCKSTEP_ASSERT(log_.last_term() <= hard_.term);
    LOCKSTEP_ASSERT(o.election_timeout_min > o.heartbeat_interval && o.election_timeout_max >= o.election_timeout_min);
    for (const configuration_at& later : initial.later_configurations) {
        LOCKSTEP_ASSERT(is_valid(later.value) && later.index > snapshot_.index && later.index <= log_.last_index());
        configurations_.append(later);
    }
    adopt_configuration();
    LOCKSTEP_ASSERT(o.lease_drift_ppm < 1'000'000);
    LOCKSTEP_ASSERT(snapshot_.index >= log_.base().index);
    if (!log_.has(snapshot_)) {
        sometimes(probe::start_with_snapshot_ahead_of_log);
        restart_log(initial.configuration);
    }
    out_.reconfigured = false;
    check_order();
    leader_heard_ = now_;  // with leases, a promise from before the restart may still hold
    rearm_election();
    if (initial.committed.index > commit_ && log_.has(initial.committed)) advance_commit(initial.committed.index);
    // The only voter stands at once, unless a leader that is on its way out may hold a lease by this node's promise.
    const bool may_have_promised = has_promised() && configuration().index > commit_;
    if (is_only_voter() && !may_have_promised) election_deadline_ = now_;
}

LOCKSTEP_DECL void core::step(const input_value& in, time_point now) {
    now_ = std::max(now_, now);
    std::visit([this](const auto& value) { on(value); }, in);
    check_order();
}

LOCKSTEP_DECL void core::check_order() const {
    LOCKSTEP_ASSERT(log_.base().index <= snapshot_.index && snapshot_.index <= applied_ && applied_ <= handed_out_);
    LOCKSTEP_ASSERT(handed_out_ <= commit_ && commit_ <= log_.last_index());
    LOCKSTEP_ASSERT(log_.base().index <= writes_.durable() && writes_.durable() <= log_.last_index());
}

LOCKSTEP_DECL void core::on(const message& m) {
    if (m.to != self_ || m.term.value >= detail::number_max) return;
    if (!admits(m)) return;
    if (detail::is_termless(m.body) ? m.term.value != 0 : !check_term(m)) return;
    std::visit([&](const auto& body) { handle(m, body); }, m.body);
}

/// A node follows any leader and answers any candidate, because its own configuration may be outdated (Ongaro 4.1).
/// Other messages must come from a member. Fixed members are never outdated.
LOCKSTEP_DECL bool core::admits(const message& m) {
    const progress* const peer = find_peer(m.from);
    if (fixed_members_) return peer != nullptr && (peer->counts || !std::holds_alternative<vote_request>(m.body));
    return peer != nullptr || (m.from != self_ && m.from != no_node && detail::is_from_leader_or_candidate(m.body));
}

/// Applies Raft's rules about terms, and drops invalid messages. Returns whether the message must be handled.
LOCKSTEP_DECL bool core::check_term(const message& m) {
    if (m.term.value == 0) return false;
    const auto* const append = std::get_if<append_request>(&m.body);
    if (append != nullptr && !detail::is_sane(*append, m.term)) return false;
    const auto* const offer = std::get_if<snapshot_offer>(&m.body);
    if (offer != nullptr && !detail::is_sane(*offer, m.term)) return false;
    if (const auto* v = std::get_if<vote_request>(&m.body)) {
        if (!detail::is_position(v->last_index, v->last_term) || v->last_term >= m.term) return false;
        // A node that lost contact must not depose a leader that a quorum still hears (Ongaro 4.2.3).
        const bool deposes = !v->pre && !v->transfer && m.term > hard_.term && leader_is_alive();
        sometimes(probe::vote_request_ignored_leader_is_well, deposes);
        if (deposes) return false;
    }
    if (detail::is_pre_vote(m.body)) return true;
    if (m.term > hard_.term) {
        become_follower(m.term, no_node);
        return true;
    }
    if (m.term == hard_.term) return true;

    // Tell an old leader about the newer term. Otherwise a node with a higher term could never rejoin: it ignores the
    // leader, and the leader's followers ignore its vote requests.
    sometimes(probe::former_leader_told, !std::holds_alternative<vote_request>(m.body));
    if (std::holds_alternative<heartbeat>(m.body)) {
        // Do not echo the round number: the sender may have restarted, become leader of this term and
        // reused the number.
        reply(m, heartbeat_reply{});
    } else if (append != nullptr) {
        reply(m, append_reply{.rejected = true, .rejected_prev = append->prev_index});
    } else if (offer != nullptr) {
        reply(m, append_reply{.rejected = true, .rejected_prev = offer->at.index});
    } else if (std::holds_alternative<vote_request>(m.body)) {
        reply(m, vote_reply{.pre = false, .granted = false});
    }
    return false;
}

/// Handles a message that only the leader of this term sends. Any such message proves that the leader is alive, even if
/// it is then rejected.
LOCKSTEP_DECL bool core::follow_sender(const message& m) {
    if (role_ == role::leader || (leader_ != no_node && leader_ != m.from)) return false;
    if (role_ != role::follower || leader_ != m.from) become_follower(m.term, m.from);
    leader_heard_ = leader_noticed_ = now_;
    failover_ = failover::none;
    rearm_election();
    return true;
}

LOCKSTEP_DECL progress* core::find_peer(node_id id) {
    const auto at = std::ranges::lower_bound(peers_, id, {}, &progress::id);
    return at != peers_.end() && at->id == id ? &*at : nullptr;
}

LOCKSTEP_DECL void core::send(node_id to, message_body body) {
    const lockstep::term t = detail::is_termless(body) ? lockstep::term{} : hard_.term;
    out_.send.push_back({self_, to, t, std::move(body)});
}

LOCKSTEP_DECL void core::reply(const message& to, message_body body) { send(to.from, std::move(body)); }

LOCKSTEP_DECL void core::on(const input::persisted& p) {
    if (!writes_.complete(p.ticket)) return;
    log_.trim(options_.window_bytes_max, writes_.durable());
    if (role_ == role::candidate && writes_.durable_hard() == hard_ && !own_vote_counts_) {
        sometimes(probe::own_vote_waited_for_disk);
        own_vote_counts_ = true;
        count_ballots();
    }
    if (role_ == role::leader) count_replicas();
    if (failover_ == failover::waits_for_disk) ask_in_failover();
}

/// Frees the entries that neither this node nor its followers wait for. New entries then reuse their memory, which
/// saves page faults and cache misses.
LOCKSTEP_DECL void core::forget_delivered() {
    log_index delivered = std::min(handed_out_, writes_.durable());
    if (role_ == role::leader)
        for (const progress& p : peers_)
            if (p.kind != member_kind::reader || p.state == progress_state::replicate)
                delivered = std::min(delivered, p.match);
    log_.trim(delivered_bytes_max, delivered);
}

LOCKSTEP_DECL void core::on(const input::applied& a) {
    if (a.index <= applied_ || a.index > handed_out_) return;
    applied_ = a.index;
    applying_.release(applied_);
}

LOCKSTEP_DECL void core::on(const input::fetched& f) {
    if (!fetching_) return;
    const bool wanted = !f.entries.empty() && f.entries.front().index == fetching_->from;
    fetching_.reset();
    if (wanted && log_.keep_block(f.entries)) return;
    fetch_retry_ = now_ + options_.heartbeat_interval;
}

LOCKSTEP_DECL void core::on(const input::peer_unreachable& p) {
    progress* const member = find_peer(p.peer);
    if (member != nullptr && role_ == role::leader) member->unreachable();
}

/// Steps down. If no other node becomes leader for some time, this one stands for election again: a slow leader
/// is better than none.
LOCKSTEP_DECL void core::on(const input::yield_leadership&) {
    if (role_ != role::leader || is_only_voter()) return;
    become_follower(hard_.term, no_node);
    election_deadline_ = now_ + 4 * timeout_max(options_, round_trip_);
}

LOCKSTEP_DECL void core::on(const input::wake&) {
    for (auto* reads : {&leader_reads_, &follower_reads_})
        for (const auto& r : reads->take_expired(now_)) {
            sometimes(probe::read_timed_out);
            answer(r, false, {});
        }
    if (transfer_ && now_ >= transfer_->deadline) end_transfer();
    if (role_ == role::leader) {
        // Heartbeat rounds triggered by reads do not move this deadline. Otherwise a leader with constant reads would
        // not notice that it lost its quorum.
        if (now_ < heartbeat_deadline_) return;
        heartbeat_deadline_ = now_ + options_.heartbeat_interval;
        // On a long link an election costs more than a slow write does, so the disk gets as much time as the peers.
        const bool disk_hangs = writes_.outstanding() && now_ - writes_.started() >= timeout_max(options_, round_trip_);
        const bool alone = !heard_by_quorum();
        sometimes(probe::leader_stopped_for_slow_disk, disk_hangs);
        sometimes(probe::leader_lost_its_quorum, alone);
        if (disk_hangs || alone) become_follower(hard_.term, no_node);
        else start_round();
        return;
    }
    if (now_ < election_deadline_) return;
    rearm_election();
    failover_ = failover::none;
    set_leader(no_node);
    fail_reads();
    sometimes(probe::candidate_timed_out, role_ == role::candidate);
    // While a write is in progress, the node does not know its durable state. It waits for the disk.
    if (writes_.outstanding()) {
        sometimes(probe::election_waited_for_disk);
        return;
    }
    if (may_stand()) become_pre_candidate();
}

LOCKSTEP_DECL time_point core::deadline() const {
    time_point at = role_ == role::leader ? heartbeat_deadline_ : election_deadline_;
    at = std::min({at, leader_reads_.deadline(), follower_reads_.deadline()});
    if (transfer_) at = std::min(at, transfer_->deadline);
    if (!fetch_needs_.empty() && !fetching_) at = std::min(at, fetch_retry_);
    return at;
}

LOCKSTEP_DECL std::uint64_t core::fingerprint() const {
    plain_fingerprint sink;
    fingerprint_into(sink);
    return sink.value();
}

}  // namespace lockstep::raft
