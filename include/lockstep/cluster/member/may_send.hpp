// Which messages each kind of member may send and get. Sender and receiver both ask, so a reader with a changed program
// gains nothing. Whatever is not listed here is dropped. Pure functions.
#pragma once

#include <lockstep/base/member_kind.hpp>
#include <lockstep/cluster/codec/envelope.hpp>

#include <algorithm>
#include <variant>

namespace lockstep {

namespace detail {

template <class... Bodies, class Variant>
bool is_one_of(const Variant& body) {
    return (std::holds_alternative<Bodies>(body) || ...);
}

inline bool removes_itself(node_id sender, const member_message& m) {
    const auto* const request = std::get_if<change_request>(&m.body);
    return request && request->kind == change_request::what::remove && request->node == sender &&
           !request->raises_format();
}

inline bool reader_may_send(node_id reader, const envelope_body& body, term known) {
    if (const auto* m = std::get_if<raft::message>(&body))
        return m->term <= known && is_one_of<raft::append_reply, raft::heartbeat_reply, raft::read_request>(m->body);
    if (const auto* m = std::get_if<member_message>(&body)) {
        // Promises could take a voter's vote away, and the address could get into the configuration.
        if (const auto* standing = std::get_if<standing_report>(&m->body))
            return standing->receiver == stored_promises{};
        if (const auto* readiness = std::get_if<readiness_report>(&m->body)) return readiness->leader_address.empty();
        return removes_itself(reader, *m);
    }
    return is_one_of<founding_query, synced_query, synced_report, chunk_query, holdings_query, snapshot_query>(body);
}

inline bool reader_may_get(const envelope_body& body) {
    if (const auto* m = std::get_if<raft::message>(&body))
        return is_one_of<raft::append_request, raft::heartbeat, raft::read_reply, raft::snapshot_offer>(m->body);
    if (const auto* m = std::get_if<member_message>(&body))
        return is_one_of<members_notice, change_answer, readiness_query, standing_report>(m->body);
    return is_one_of<founding_state, synced_query, synced_report, chunk_answer, holdings_answer, snapshot_answer>(body);
}

inline bool witness_may_send(node_id witness, const envelope_body& body) {
    if (const auto* m = std::get_if<raft::message>(&body))
        return is_one_of<raft::vote_reply, raft::append_reply, raft::heartbeat_reply, raft::read_request>(m->body);
    if (const auto* m = std::get_if<member_message>(&body))
        return is_one_of<members_notice, readiness_report, standing_report>(m->body) || removes_itself(witness, *m);
    return is_one_of<founding_query, founding_state, synced_query, synced_report>(body);
}

/// None of these messages can hold a content or the name of a file.
inline bool witness_may_get(const envelope_body& body) {
    if (const auto* m = std::get_if<raft::message>(&body)) {
        if (const auto* append = std::get_if<raft::append_request>(&m->body))
            return !std::ranges::contains(append->entries, raft::entry_kind::command, &raft::entry::kind);
        return is_one_of<raft::vote_request, raft::heartbeat, raft::read_reply, raft::snapshot_offer>(m->body);
    }
    if (const auto* m = std::get_if<member_message>(&body))
        return is_one_of<members_notice, change_answer, readiness_query, standing_report>(m->body);
    if (const auto* progress = std::get_if<synced_report>(&body)) return progress->unwritable.empty();
    return is_one_of<founding_query, founding_state, synced_query>(body);
}

}  // namespace detail

/// `known` is the term of the node that asks. A reader cannot tell it a higher one.
inline bool may_send(node_id sender, member_kind from, member_kind to, const envelope_body& body, term known) {
    if (from != member_kind::data && to != member_kind::data) return false;
    if (from == member_kind::reader) return detail::reader_may_send(sender, body, known);
    if (from == member_kind::witness) return detail::witness_may_send(sender, body);
    if (to == member_kind::reader) return detail::reader_may_get(body);
    return to == member_kind::data || detail::witness_may_get(body);
}

}  // namespace lockstep
