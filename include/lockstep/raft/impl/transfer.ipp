// Hands leadership to another voter (Ongaro 3.10). The leader stops appending, waits until the voter has its whole
// log, and tells it to stand for election at once.
#pragma once

#include <lockstep/raft/core.hpp>

#include <utility>

namespace lockstep::raft {

// ---- on a leader

LOCKSTEP_DECL void core::on(const input::transfer_leadership& t) {
    const progress* const target = find_peer(t.to);
    if (role_ != role::leader || transfer_ || target == nullptr) return;
    if (!target->counts || target->kind != member_kind::data || !voters_.incoming.contains(t.to)) return;
    transfer_ = leadership_transfer{.to = t.to, .deadline = now_ + timeout_min(options_, round_trip_)};
    // The voters will break their promises for the target. Its election can start at any later time of this term,
    // because timeout_now may be delayed.
    lease_given_up_ = true;
}

/// Tells the target to stand once it has the whole log. The message may be lost, so each heartbeat round repeats it.
LOCKSTEP_DECL void core::continue_transfer() {
    if (!transfer_ || transfer_->told_in_round == round_) return;
    if (find_peer(transfer_->to)->match != log_.last_index()) return;
    transfer_->told_in_round = round_;
    send(transfer_->to, timeout_now{});
}

/// Keeps commands out of the log during a transfer, so that the target can catch up.
LOCKSTEP_DECL void core::hold_proposals(leadership_transfer& transfer, const std::vector<shared_bytes>& commands) {
    std::size_t bytes = transfer.held_bytes;
    for (const shared_bytes& command : commands) bytes += command.size() + entry_overhead_bytes;
    if (bytes > options_.uncommitted_bytes_max) return drop_proposals(commands.size(), "too many uncommitted commands");
    transfer.held_bytes = bytes;
    transfer.held.append_range(commands);
}

/// A node that still leads appends the held commands. Otherwise their senders must repeat them, as after any election.
LOCKSTEP_DECL void core::end_transfer() {
    if (!transfer_) return;
    const std::vector<shared_bytes> held = std::move(transfer_->held);
    transfer_.reset();
    if (role_ == role::leader) take_proposals(held);
    else if (!held.empty()) drop_proposals(held.size(), "leadership was handed over");
}

// ---- on the target

LOCKSTEP_DECL void core::handle(const message& m, const timeout_now&) {
    if (!follow_sender(m) || !votes_ || !may_stand()) return;
    set_leader(no_node);
    fail_reads();
    become_candidate(/*transfer=*/true);
}

}  // namespace lockstep::raft
