#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>

namespace lockstep::raft {

// ---- on every node

LOCKSTEP_DECL void core::on(const input::snapshot_saved& s) {
    if (s.index > applied_ || s.index < snapshot_.index) return;
    snapshot_ = {s.index, *log_.term_at(s.index)};
    configurations_.compact(s.index);
    // Drop only durable entries: the others must still be written.
    const log_index to = std::min({s.keep_from, s.index, writes_.durable()});
    if (to <= log_.base().index) return;
    log_.drop(to);
    out_.drop = log_.base();
    // Peers that have not acknowledged the dropped entries need a snapshot. Appends already sent may be lost, and
    // the chunks that only those entries name may be deleted. If such a peer was only slow, its next
    // acknowledgement ends the offer.
    if (role_ != role::leader) return;
    for (progress& p : peers_)
        if (p.match < to && p.state != progress_state::snapshot) {
            sometimes(probe::follower_left_behind_by_cut);
            p.needs_snapshot();
        }
}

/// The snapshot is durable, so this node can acknowledge everything up to `s.at` at once, before the log is updated. If
/// the node crashes before that update, the next start finds the snapshot and clears the log again.
LOCKSTEP_DECL void core::on(const input::snapshot_installed& s) {
    if (installing_ && installing_->at.index <= s.at.index) installing_.reset();
    if (s.at.index > applied_) {
        snapshot_ = s.at;
        const bool held = log_.has(s.at);
        LOCKSTEP_ASSERT(held || s.at.index > commit_);
        // A leader has all committed entries. If a leader lacks the snapshot's position, some peer sent invalid data.
        if (!held && role_ != role::follower) become_follower(hard_.term, no_node);
        advance_commit(s.at.index);
        // The caller skips entries that were returned in output::commit and are covered by the snapshot.
        applied_ = s.at.index;
        handed_out_ = std::max(handed_out_, applied_);
        applying_.release(applied_);
        if (held) configurations_.compact(s.at.index);
        else restart_log(s.configuration);
    }
    acknowledge_position(s.at.index);
}

LOCKSTEP_DECL void core::on(const input::install_failed& f) {
    if (installing_ == f.what) installing_.reset();
}

/// The log does not contain the snapshot's position. Clear it, and start it after the snapshot. Without
/// `at_snapshot`, the oldest configuration is still in force there.
LOCKSTEP_DECL void core::restart_log(const std::optional<configuration_at>& at_snapshot) {
    sometimes(probe::log_begun_anew);
    log_.restart(snapshot_);
    writes_.restart(snapshot_.index);
    begin_anew_ = snapshot_;
    truncate_configurations(configurations_.oldest().index + 1);
    if (at_snapshot && at_snapshot->index > configuration().index) {
        configurations_ = configuration_history(*at_snapshot);
        adopt_configuration();
    }
    verified_ = std::min(verified_, snapshot_.index);
    acked_ = std::min(acked_, snapshot_.index);
    // A crash can leave the hard state older than the snapshot.
    if (hard_.term < snapshot_.term) hard_ = {snapshot_.term, no_node};
}

/// Acknowledges a committed position. Every leader has it in its log, so it counts as verified.
LOCKSTEP_DECL void core::acknowledge_position(log_index index) {
    if (role_ != role::follower || leader_ == no_node) return;
    verified_ = std::max(verified_, std::min(index, commit_));
    owes_ack_ = true;
}

// ---- on a follower

LOCKSTEP_DECL void core::handle(const message& m, const snapshot_offer& s) {
    const bool held = log_.has(s.at);
    // Invalid: the offer contradicts a committed entry.
    if (!held && s.at.index <= commit_ && s.at.index >= log_.base().index) return;
    if (!follow_sender(m)) return;
    // A snapshot contains only committed entries, so the commit index can advance.
    if (held) advance_commit(s.at.index);
    if (s.at.index <= commit_) {
        sometimes(probe::snapshot_offered_already_held);
        acknowledge_position(s.at.index);
        return;
    }
    const install_request wanted{s.at, m.from, s.configuration};
    // Prefer the current leader's offer, even if it is older: the former leader may be gone, and its snapshot with it.
    const bool better = !installing_ || installing_->from != m.from || installing_->at.index < s.at.index;
    if (!better) return;
    sometimes(probe::snapshot_offer_replaced, installing_.has_value());
    installing_ = wanted;
    out_.install = wanted;
}

// ---- on a leader

/// Offers the newest snapshot to the peer. Like a probe, the offer is repeated after the peer has answered a heartbeat.
LOCKSTEP_DECL void core::offer_snapshot(progress& p) {
    if (p.state != progress_state::snapshot) p.needs_snapshot();
    if (p.paused) return;
    snapshot_offer offer{snapshot_};
    const configuration_at& at_snapshot = configuration_of(snapshot_.index);
    if (at_snapshot.index.value != 0) offer.configuration = at_snapshot;
    send(p.id, std::move(offer));
    p.offered(round_);
}

}  // namespace lockstep::raft
