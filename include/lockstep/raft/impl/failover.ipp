// Elects a new leader without waiting for a time-out, when the followers are told that the leader's process has ended.
//
// This only starts a pre-vote early. A node that still hears the leader refuses it, so a false report deposes nobody.
//
// All followers get the report at about the same time, and would split their votes. So they rank themselves by their
// logs: a node refuses one of lower rank and asks for its pre-vote instead, and it gives way to one of higher rank. With
// five voters, two can still win their pre-votes before they hear of each other. If they split the vote, they try again.
// If nobody is elected for another reason, the usual time-out ends the attempt.
#pragma once

#include <lockstep/base/random.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <tuple>
#include <utility>

namespace lockstep::raft {

LOCKSTEP_DECL void core::on(const input::peer_gone& p) {
    // If the report is false, a leader with a lease still relies on this node's promise.
    if (options_.lease_drift_ppm != 0) return;
    if (role_ != role::follower || leader_ == no_node || leader_ != p.peer) return;
    become_follower(hard_.term, no_node);
    ask_in_failover();
}

/// Like any campaign, this one waits for a write in progress.
LOCKSTEP_DECL void core::ask_in_failover() {
    if (!may_stand()) failover_ = failover::none;
    else failover_ = writes_.outstanding() ? failover::waits_for_disk : failover::has_asked;
    if (failover_ == failover::has_asked) become_pre_candidate();
}

/// Whether this node is in a failover, and ranks above the sender of the pre-vote `request`.
LOCKSTEP_DECL bool core::goes_before(node_id rival, const vote_request& request) const {
    // Equal logs are ordered by a hash. With plain ids, all groups of a lost host would choose the same successor.
    const auto rank = [](lockstep::term last_term, log_index last_index, node_id id) {
        return std::tuple(last_term, last_index, mix64(last_index.value + id.value));
    };
    return failover_ != failover::none && failover_ != failover::stands &&
           rank(log_.last_term(), log_.last_index(), self_) > rank(request.last_term, request.last_index, rival);
}

/// Call while a vote is undecided. If only one voter has not answered, that is the lost leader, and it never will.
LOCKSTEP_DECL void core::retry_if_split() {
    if (failover_ != failover::stands) return;
    const auto is_silent = [this](const progress& p) { return configuration().value.is_voter(p.id) && !p.ballot; };
    const auto has_refused = [](const progress& p) { return p.ballot == false; };
    if (std::ranges::count_if(peers_, is_silent) == 1 && std::ranges::any_of(peers_, has_refused)) ask_in_failover();
}

/// Call after granting a pre-vote.
LOCKSTEP_DECL void core::give_way() {
    if (std::exchange(failover_, failover::none) == failover::none) return;
    if (role_ == role::pre_candidate) become_follower(hard_.term, no_node);
}

}  // namespace lockstep::raft
