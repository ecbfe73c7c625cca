// Detects messages that can no longer have an effect, whenever they arrive and whatever crashes precede them.
// Discarding them at once merges states that differ only in such messages. `last_term` is the bound on terms.
#pragma once

#include <sim/explore/interned.hpp>

#include <cstdint>

namespace lockstep::sim::explore {

/// Once a node has durably reached a term without being its leader or a candidate, it can never become
/// either in that term.
inline bool ever_leads(const member_facts& f, std::uint64_t term) {
    const bool in_it = f.term == term && (f.role == raft::role::leader || f.role == raft::role::candidate);
    return in_it || f.disk_term < term;
}
inline bool ever_stands(const member_facts& f, std::uint64_t term) {
    return (f.term == term && f.role == raft::role::candidate) || f.disk_term < term;
}

/// A reply affects only the leader of its term or a node in an older term. A heartbeat reply for a round that began
/// before the leader's last append matters only for reads.
inline bool is_dead_answer(const message_facts& m, const member_facts& receiver, bool reads) {
    if (!ever_leads(receiver, m.term)) return true;
    const bool leads = receiver.role == raft::role::leader && receiver.term == m.term;
    return !reads && leads && m.kind == message_kind::heartbeat_reply && m.round <= receiver.round_at_send[m.from - 1u];
}

/// A vote reply affects only a node that campaigns for its term. A refusal also affects a node in an older term.
inline bool is_dead_vote(const message_facts& m, const member_facts& receiver) {
    switch (m.kind) {
        case message_kind::vote_reply: return !ever_stands(receiver, m.term);
        case message_kind::pre_vote_grant: return receiver.disk_term >= m.term;
        case message_kind::pre_vote_refusal: return receiver.disk_term > m.term;
        default: return false;
    }
}

/// A request from an older term than the receiver's only triggers a reply in the receiver's term. That reply has no
/// effect if the sender is durably in the last term and cannot mistake it for a newer request's reply. A pre-vote
/// request never changes its receiver, and its refusal can only end a campaign beyond the last term.
inline bool is_dead_question(const message_facts& m, const member_facts& receiver, const member_facts& sender,
                             std::uint64_t last_term) {
    if (sender.disk_term != last_term) return false;
    if (m.kind == message_kind::pre_vote_request) return true;
    if (m.term >= receiver.disk_term) return false;
    switch (m.kind) {
        case message_kind::heartbeat: return true;
        case message_kind::append_request: return !ever_leads(sender, last_term);
        case message_kind::vote_request: return !ever_stands(sender, last_term);
        default: return false;
    }
}

inline bool is_dead(const message_facts& m, const member_facts& receiver, const member_facts& sender, const bounds& b) {
    switch (m.kind) {
        case message_kind::append_reply:
        case message_kind::heartbeat_reply: return is_dead_answer(m, receiver, b.reads != 0);
        case message_kind::vote_reply:
        case message_kind::pre_vote_grant:
        case message_kind::pre_vote_refusal: return is_dead_vote(m, receiver);
        // In a failover, the request makes its receiver ask again, or give way.
        case message_kind::pre_vote_request: return !b.alarms && is_dead_question(m, receiver, sender, b.terms);
        case message_kind::other: return false;
        default: return is_dead_question(m, receiver, sender, b.terms);
    }
}

}  // namespace lockstep::sim::explore
