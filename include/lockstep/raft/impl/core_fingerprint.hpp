// Computes the fingerprint of a core. These are templates, so they are not in the separately compiled sources.
#pragma once

#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <span>
#include <vector>

namespace lockstep::raft {

/// Includes peers' progress only on a leader, and ballots only on a candidate. In other roles those fields are stale,
/// and are reset before their next use.
template <fingerprint_sink Sink>
void core::fingerprint_into(Sink& sink) const {
    sink.node(self_);
    sink.number(static_cast<std::uint64_t>(role_));
    raft::fingerprint_into(sink, hard_);
    sink.node(leader_);
    sink.number((votes_ ? 1u : 0u) | (own_vote_counts_ ? 2u : 0u) | (owes_ack_ ? 4u : 0u) |
                (leader_is_alive() ? 8u : 0u) | (now_ < fetch_retry_ ? 16u : 0u) | (lease_given_up_ ? 32u : 0u) |
                (relies_on_witness() ? 64u : 0u) | static_cast<unsigned>(failover_) << 7);
    log_.fingerprint_into(sink);
    writes_.fingerprint_into(sink);
    for (const log_index i : {commit_, verified_, acked_, handed_out_, applied_}) sink.number(i.value);
    raft::fingerprint_into(sink, snapshot_);
    raft::fingerprint_into(sink, begin_anew_.value_or(log_position{}));
    fingerprint_of_sent_into(sink, held_until_durable_);
    raft::fingerprint_into(sink, installing_ ? installing_->at : log_position{});
    sink.node(installing_ ? installing_->from : no_node);
    sink.number(round_);
    sink.number(role_ == role::leader ? term_begin_.value : 0);
    fingerprint_of_peers_into(sink);
    if (!fixed_members_) fingerprint_of_members_into(sink);
    if (transfer_) {
        sink.node(transfer_->to);
        sink.number(transfer_->told_in_round);
        raft::fingerprint_into(sink, transfer_->held);
    }
    uncommitted_.fingerprint_into(sink);
    applying_.fingerprint_into(sink);
    sink.number(fetching_ ? fetching_->from.value : 0);
    sink.node(fetched_for_);
    leader_reads_.fingerprint_into(sink);
    follower_reads_.fingerprint_into(sink);
    fingerprint_of_sent_into(sink, out_.send);
}

template <fingerprint_sink Sink>
void core::fingerprint_of_peers_into(Sink& sink) const {
    const bool counts_ballots = role_ == role::pre_candidate || role_ == role::candidate;
    std::vector<const progress*> ordered;
    ordered.reserve(peers_.size());
    for (const progress& p : peers_) ordered.push_back(&p);
    std::sort(ordered.begin(), ordered.end(),
              [&](const progress* a, const progress* b) { return sink.rename(a->id) < sink.rename(b->id); });
    for (const progress* p : ordered) {
        sink.node(p->id);
        sink.number(p->counts);
        if (counts_ballots) sink.number(p->ballot ? (*p->ballot ? 2u : 1u) : 0u);
        if (role_ == role::leader) p->fingerprint_into(sink);
    }
}

template <fingerprint_sink Sink>
void core::fingerprint_of_members_into(Sink& sink) const {
    raft::fingerprint_into(sink, configurations_.all());
    sink.bytes(std::as_bytes(std::span(disk_.bytes)));
    sink.number(disks_.size());
    for (const auto& [peer, disk] : disks_) {
        sink.node(peer);
        sink.bytes(std::as_bytes(std::span(disk.bytes)));
    }
}

}  // namespace lockstep::raft
