#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/raft/message_sanity.hpp>
#include <lockstep/raft/quorum.hpp>

namespace lockstep::raft {

LOCKSTEP_DECL void core::on(const input::read_barrier& r) {
    if (role_ == role::leader) {
        register_read(self_, r.id);
        return;
    }
    pending_read read{r.id, self_, now_ + timeout_max(options_, round_trip_), random_(), {}, 0};
    if (leader_ == no_node || follower_reads_.full()) {
        answer(read, false, {});
        return;
    }
    sometimes(probe::read_forwarded);
    // The key is random, not a counter, so that a late answer to a request from before a restart matches no request.
    send(leader_, read_request{read.key});
    follower_reads_.add(read);
}

LOCKSTEP_DECL void core::handle(const message& m, const read_request& r) {
    if (role_ == role::leader) register_read(m.from, r.id);
    else reply(m, read_reply{r.id, false, {}});
}

LOCKSTEP_DECL void core::handle(const message& m, const read_reply& r) {
    if (m.from != leader_ || r.index.value >= detail::number_max) return;
    for (const auto& read : follower_reads_.take_key(r.id)) answer(read, r.ok, r.index);
}

LOCKSTEP_DECL void core::register_read(node_id origin, std::uint64_t id) {
    pending_read read{id, origin, now_ + timeout_max(options_, round_trip_), 0, {}, 0};
    if (leader_reads_.full()) {
        answer(read, false, {});
        return;
    }
    if (lease_holds()) {
        sometimes(probe::read_answered_by_lease);
        answer(read, true, commit_);
        return;
    }
    if (commit_ >= term_begin_) read.index = commit_;
    else sometimes(probe::read_waited_for_own_term);
    leader_reads_.add(read);
}

/// Returns the newest heartbeat round that a quorum answered. No quorum followed another leader when that round
/// started, so all reads that arrived earlier may be answered.
LOCKSTEP_DECL std::uint64_t core::proven_round() {
    return joint_reached(voters_, [&](node_id id) {
        if (id == self_) return round_;
        const progress* const p = find_peer(id);
        return p->counts ? p->round_answered : 0;
    });
}

LOCKSTEP_DECL void core::release_reads() {
    if (leader_reads_.empty()) return;
    if (commit_ >= term_begin_) leader_reads_.give_index(commit_);
    for (const auto& read : leader_reads_.take_proven(proven_round())) answer(read, true, *read.index);
}

/// Whether the leader's lease is valid. While it is, no other leader can have committed anything.
LOCKSTEP_DECL bool core::lease_holds() {
    if (lease_given_up_) return false;
    if (options_.lease_drift_ppm == 0 || role_ != role::leader || commit_ < term_begin_) return false;
    return now_ < round_times_.lease_end(proven_round(),
                                         lease_length(options_.election_timeout_min, options_.lease_drift_ppm));
}

LOCKSTEP_DECL void core::answer(const pending_read& r, bool ok, log_index index) {
    if (r.origin == self_) out_.reads.push_back({r.id, ok, index});
    else send(r.origin, read_reply{r.id, ok, index});
}

LOCKSTEP_DECL void core::fail_reads() {
    for (auto* reads : {&leader_reads_, &follower_reads_})
        for (const auto& r : reads->take_all()) {
            sometimes(probe::read_failed_leader_changed);
            answer(r, false, {});
        }
}

}  // namespace lockstep::raft
