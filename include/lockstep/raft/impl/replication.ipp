#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/raft/quorum.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::raft {

// ---- on a follower

LOCKSTEP_DECL void core::handle(const message& m, const append_request& a) {
    // Committed entries cannot conflict with a correct leader's log. Positions before the base are committed, so they
    // match every leader.
    const bool known = a.prev_index < log_.base().index;
    sometimes(probe::append_below_base, known);
    const bool agrees = known || log_.has({a.prev_index, a.prev_term});
    if (a.prev_index <= commit_ && !agrees) return;
    if (!follow_sender(m)) return;
    if (!agrees) {
        sometimes(probe::append_refused_logs_differ);
        const auto bound = std::min(a.prev_index, log_.last_index());
        const log_index hint = log_.last_at_most(bound, a.prev_term).value_or(log_.base().index);
        reply(m, append_reply{
                     .rejected = true, .index = hint, .rejected_prev = a.prev_index, .hint_term = *log_.term_at(hint)});
        return;
    }
    if (!accept_entries(a)) return;
    const log_index end = std::max(a.prev_index + a.entries.size(), log_.base().index);
    verified_ = std::max(verified_, end);
    advance_commit(std::min(a.commit, verified_));
    if (end <= writes_.durable() && writes_.durable_hard().term == hard_.term) {
        acked_ = std::min(verified_, writes_.durable());
        reply(m, append_reply{.index = acked_});
    } else {
        sometimes(probe::acknowledgement_waited_for_disk, writes_.outstanding());
        owes_ack_ = true;
    }
}

/// Appends the entries that the log lacks. Entries that match stay, and the log is truncated only at a conflict.
/// Returns false if the append must be ignored as if it had been lost.
LOCKSTEP_DECL bool core::accept_entries(const append_request& a) {
    auto next = a.entries.begin();
    const auto present = [&](const entry& e) { return e.index < log_.base().index || log_.term_at(e.index) == e.term; };
    while (next != a.entries.end() && present(*next)) ++next;
    if (next == a.entries.end()) {
        sometimes(probe::append_present_already, !a.entries.empty());
        return true;
    }
    // Ignore an append that contradicts a committed entry, or an entry known to match this leader's log.
    if (next->index <= std::max(commit_, verified_)) return false;
    log_.trim(options_.window_bytes_max, writes_.durable());
    if (log_.window_bytes() > options_.window_bytes_max) return false;  // the disk is too far behind
    if (next->index <= log_.last_index()) {
        sometimes(probe::tail_truncated);
        sometimes(probe::tail_truncated_while_written, writes_.outstanding());
        log_.truncate(next->index);
        writes_.truncate(next->index);
        truncate_configurations(next->index);
    }
    for (; next != a.entries.end(); ++next) {
        log_.append(*next);
        if (next->kind == entry_kind::configuration) append_configuration(*next);
    }
    return true;
}

LOCKSTEP_DECL void core::handle(const message& m, const heartbeat& h) {
    if (!follow_sender(m)) return;
    // h.commit never exceeds the index that this node acknowledged to the leader, perhaps before a restart. A non-voter
    // may since have lost those entries and hold different ones, so it trusts only verified entries.
    const log_index known = std::min(h.commit, votes_ ? log_.last_index() : verified_);
    verified_ = std::max(verified_, known);
    advance_commit(known);
    if (h.round != 0) reply(m, heartbeat_reply{h.round});
}

LOCKSTEP_DECL void core::advance_commit(log_index to) {
    if (configuration().index > commit_ && configurations_.at(to).index > commit_) out_.reconfigured = true;
    commit_ = std::max(commit_, to);
    uncommitted_.release(commit_);
    if (!installing_ || installing_->at.index > commit_) return;
    sometimes(probe::install_overtaken_by_log);
    installing_.reset();
}

// ---- proposals

LOCKSTEP_DECL void core::on(const input::propose& p) {
    if (p.commands.empty()) return;
    if (role_ == role::leader) return take_proposals(p.commands);
    if (leader_ == no_node) return drop_proposals(p.commands.size(), "no leader is known");
    sometimes(probe::proposal_forwarded);
    send(leader_, forwarded_proposal{p.commands});
}

LOCKSTEP_DECL void core::handle(const message&, const forwarded_proposal& p) {
    if (role_ == role::leader) return take_proposals(p.commands);
    sometimes(probe::proposal_reached_former_leader);
    if (!p.commands.empty()) drop_proposals(p.commands.size(), "forwarded to a node that is not the leader");
}

LOCKSTEP_DECL void core::take_proposals(const std::vector<shared_bytes>& commands) {
    if (transfer_) return hold_proposals(*transfer_, commands);
    for (std::size_t i = 0; i < commands.size(); ++i) {
        entry e{log_.last_index() + 1, hard_.term, entry_kind::command, commands[i]};
        const bool full = !uncommitted_.empty() && uncommitted_.bytes() + weight(e) > options_.uncommitted_bytes_max;
        const bool disk_behind = log_.window_bytes() > options_.window_bytes_max + options_.uncommitted_bytes_max;
        if (full || disk_behind) {
            // Drop the remaining commands too. Accepting a later one would break the order within its session.
            drop_proposals(commands.size() - i, "too many uncommitted commands");
            return;
        }
        uncommitted_.add(e.index, weight(e));
        log_.append(std::move(e));
    }
}

LOCKSTEP_DECL void core::drop_proposals(std::size_t commands, const char* why) {
    sometimes(probe::proposal_without_leader, leader_ == no_node);
    out_.events.push_back(proposal_dropped{commands, why});
}

// ---- on a leader

LOCKSTEP_DECL void core::handle(const message& m, const append_reply& a) {
    if (role_ != role::leader) return;
    progress& p = *find_peer(m.from);
    p.heard = now_;
    if (a.rejected) {
        if (a.index > a.rejected_prev || a.rejected_prev > log_.last_index()) return;
        // If the logs may differ before the base, the follower needs a snapshot.
        const log_index hint =
            log_.last_at_most(a.index, a.hint_term).value_or(std::min(a.index, log_.base().index - 1));
        // A non-voter may have lost its disk again, and with it entries that it had acknowledged.
        if (!p.counts && a.rejected_prev <= p.match) p.lost(hint);
        else p.rejected(a.rejected_prev, hint);
    } else if (a.index <= log_.last_index() && p.accepted(a.index)) {
        count_replicas();
    }
}

LOCKSTEP_DECL void core::handle(const message& m, const heartbeat_reply& h) {
    if (role_ != role::leader || h.round > round_) return;
    progress& p = *find_peer(m.from);
    p.heard = now_;
    p.answered(h.round);
    release_reads();
}

/// A leader commits only entries of its own term by counting replicas. Earlier entries are committed with
/// them (Ongaro 3.6.2).
LOCKSTEP_DECL void core::count_replicas() {
    const std::uint64_t reached = joint_reached(voters_, [&](node_id id) {
        if (id == self_) return writes_.durable().value;
        const progress* const p = find_peer(id);
        return p->counts ? p->match.value : 0;
    });
    const log_index index(reached);
    if (index <= commit_) return;
    if (log_.term_at(index) != hard_.term) {
        sometimes(probe::entry_of_old_term_not_counted);
        return;
    }
    sometimes(probe::committed_before_own_disk_had_it, writes_.durable() < index);
    advance_commit(index);
    release_reads();
}

LOCKSTEP_DECL void core::start_round(bool with_readers) {
    ++round_;
    leader_reads_.round_began(round_);
    if (options_.lease_drift_ppm != 0) round_times_.began(round_, now_, options_.heartbeat_interval / 4);
    for (auto& p : peers_) {
        if (p.kind == member_kind::reader && !with_readers) continue;
        p.commit_told = std::min(commit_, p.match);
        send(p.id, heartbeat{p.commit_told, round_});
    }
    release_reads();
}

LOCKSTEP_DECL void core::on(const input::rely_on_witness& r) { relies_on_witness_ = r.relies; }

/// The last entry that the peer may get now. Readers wait for the commit, so that they do not delay it.
///
/// A witness is never ahead of the leader's disk. After a restart, it would refuse to elect the only data voter.
LOCKSTEP_DECL log_index core::last_for(const progress& p) const {
    if (p.kind == member_kind::data) return log_.last_index();
    if (p.kind == member_kind::reader) return commit_;
    return relies_on_witness_ ? writes_.durable() : std::min(commit_, writes_.durable());
}

LOCKSTEP_DECL void core::replicate_to(progress& p) {
    if (p.state == progress_state::snapshot || p.next <= log_.base().index) {
        offer_snapshot(p);
    } else if (p.only_ask) {
        send_append(p);
    } else if (p.state == progress_state::probe) {
        if (!p.paused) send_append(p);
    } else {
        while (p.next <= last_for(p) && p.may_send(options_))
            if (!send_append(p)) break;
    }
}

/// During a change of members or a transfer, this output may be the last one of this leader.
LOCKSTEP_DECL bool core::may_hold(commit_notices notices) const {
    const bool stays = !out_.reconfigured && configuration_is_settled() && !transfer_;
    if (!stays || notices == commit_notices::at_once) return false;
    return notices == commit_notices::later || handed_out_ < std::min(commit_, writes_.durable());
}

/// Tells the follower that the commit index advanced, so that it need not wait for the next heartbeat.
LOCKSTEP_DECL void core::tell_commit(progress& p, bool hold) {
    const log_index usable = std::min(commit_, p.match);
    if (usable <= p.commit_told) return;
    if (hold) {
        out_.notices_held = true;
    } else {
        p.commit_told = usable;
        send(p.id, heartbeat{usable, 0});
    }
}

/// Sends the entries from p.next on. Returns false if they must first be read back from storage.
LOCKSTEP_DECL bool core::send_append(progress& p) {
    append_request a{p.next - 1, *log_.term_at(p.next - 1), commit_, {}};
    const bool wants_entries = !p.only_ask && p.next <= last_for(p);
    std::size_t bytes = 0;
    if (wants_entries) {
        a.entries = log_.slice(p.next, last_for(p), p.append_bytes_max(options_), options_.append_entries_max);
        if (p.kind == member_kind::witness)
            for (entry& e : a.entries)
                if (e.kind == entry_kind::command) e = {e.index, e.term, entry_kind::empty, {}};
        for (const entry& e : a.entries) bytes += weight(e);
        if (a.entries.empty()) {
            need_fetch(p.id, p.next);
            if (p.state == progress_state::replicate) return false;
        }
    }
    const log_index end = a.prev_index + a.entries.size();
    p.commit_told = std::max(p.commit_told, std::min(commit_, end));
    send(p.id, std::move(a));
    p.sent(end, bytes, round_);
    return true;
}

}  // namespace lockstep::raft
