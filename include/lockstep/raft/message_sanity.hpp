// Checks whether a correct peer could have sent a message, as far as the message alone shows. The core ignores
// messages that fail.
#pragma once

#include <lockstep/raft/message.hpp>

#include <cstdint>
#include <variant>

namespace lockstep::raft {

namespace detail {

/// Upper bound for terms and indexes. No real cluster reaches it; only a malicious peer would, to cause an overflow.
inline constexpr std::uint64_t number_max = std::uint64_t{1} << 62;

/// Pre-vote requests and grants carry a term that no node has entered yet, so they do not change the receiver's term.
inline bool is_pre_vote(const message_body& body) {
    if (const auto* request = std::get_if<vote_request>(&body)) return request->pre;
    const auto* reply = std::get_if<vote_reply>(&body);
    return reply != nullptr && reply->pre && reply->granted;
}

/// Messages that are not part of Raft. Their term is zero.
inline bool is_termless(const message_body& body) {
    return std::holds_alternative<forwarded_proposal>(body) || std::holds_alternative<read_request>(body) ||
           std::holds_alternative<read_reply>(body);
}

/// Messages that only a leader or a candidate sends. The sender may have joined after the receiver's configuration.
inline bool is_from_leader_or_candidate(const message_body& body) {
    return std::holds_alternative<vote_request>(body) || std::holds_alternative<append_request>(body) ||
           std::holds_alternative<heartbeat>(body) || std::holds_alternative<snapshot_offer>(body) ||
           std::holds_alternative<read_reply>(body) || std::holds_alternative<timeout_now>(body);
}

/// Index and term are either both zero or both nonzero.
inline bool is_position(log_index index, lockstep::term t) {
    return index.value < number_max && (index.value == 0) == (t.value == 0);
}

inline bool is_sane(const snapshot_offer& s, lockstep::term t) {
    const auto& c = s.configuration;
    if (c && (c->index.value == 0 || c->index > s.at.index || !is_valid(c->value))) return false;
    return is_position(s.at.index, s.at.term) && s.at.index.value != 0 && s.at.term <= t;
}

/// Whether a correct leader of term `t` could have sent the append: indexes are contiguous, terms do not decrease, and
/// configurations decode.
inline bool is_sane(const append_request& a, lockstep::term t) {
    if (!is_position(a.prev_index, a.prev_term) || a.prev_term > t || a.commit.value >= number_max) return false;
    log_index index = a.prev_index;
    lockstep::term last = a.prev_term;
    for (const entry& e : a.entries) {
        if (e.index != index + 1 || e.term < last || e.term.value == 0 || e.term > t) return false;
        if (e.kind == entry_kind::configuration && !decode_configuration(e.data.view())) return false;
        index = e.index;
        last = e.term;
    }
    return true;
}

}  // namespace detail

}  // namespace lockstep::raft
