// Encodes the messages of member_messages.hpp. The fields are in the order of the format.
#pragma once

#include <lockstep/cluster/codec/archive.hpp>
#include <lockstep/cluster/codec/impl/configuration_at.ipp>
#include <lockstep/cluster/codec/member_messages.hpp>

#include <span>

namespace lockstep {

inline void save(codec::output_archive& ar, const public_key& key) { ar.raw(std::as_bytes(std::span(key.bytes))); }
inline void load(codec::input_archive& ar, public_key& key) { ar.fill(key.bytes); }

template <class Archive>
void serialize(Archive& ar, members_notice& n) {
    ar(n.committed, codec::text_field{n.address});
}
template <class Archive>
void serialize(Archive& ar, change_request& r) {
    ar(r.id, codec::bounded_enum<change_request::what>{r.kind, change_request::what::raise_format}, r.node, r.force,
       r.seen, r.key, codec::text_field{r.address}, r.replaces, r.known);
    ar(codec::trailing_byte<newcomer_role>{r.role, newcomer_role::witness});
}
template <class Archive>
void serialize(Archive& ar, change_answer& a) {
    ar(a.id, codec::bounded_enum<change_answer::what>{a.outcome, change_answer::what::waiting},
       codec::note_field{a.text});
}
template <class Archive>
void serialize(Archive& ar, readiness_query& q) {
    ar(q.index, q.audit, q.flush, q.key);
}
template <class Archive>
void serialize(Archive& ar, readiness_report& r) {
    ar(r.index, r.in_sync, r.has_room, r.audited, r.flushed, r.encrypts, r.key, codec::text_field{r.leader_address});
}
template <class Archive>
void serialize(Archive& ar, join_request& r) {
    ar(r.secret, codec::text_field{r.address}, r.has_cluster,
       codec::trailing_byte<join_request::sender>{r.from, join_request::sender::upgraded});
}
template <class Archive>
void serialize(Archive& ar, join_answer& a) {
    ar(codec::bounded_enum<join_verdict>{a.verdict, join_verdict::waiting}, codec::note_field{a.text});
    if (a.verdict == join_verdict::admitted) ar(a.committed);
}
template <class Archive>
void serialize(Archive& ar, log_end_query& q) {
    ar(q.number);
}
template <class Archive>
void serialize(Archive& ar, log_end_answer& a) {
    ar(a.number, a.end);
}
template <class Archive>
void serialize(Archive& ar, founding_wish& w) {
    ar(w.empty, codec::sequence_field<node_id>{w.listed, codec::members_max, 8});
}
template <class Archive>
void serialize(Archive& ar, term_span& s) {
    ar(s.term, s.first, s.last, s.nonce);
}

namespace codec {
inline bool has_terms(const output_archive&, const standing_report& r) { return !r.terms.empty(); }
inline bool has_terms(const input_archive& ar, const standing_report&) { return ar.version() >= 6; }
}  // namespace codec

template <class Archive>
void serialize(Archive& ar, standing_report& r) {
    // While members change, a node links those of more than one configuration.
    ar(codec::sequence_field<node_id>{r.sender.linked, 2 * raft::members_max, 8}, r.sender.leader, r.sender.disk_hangs);
    ar(r.receiver.disk, r.receiver.session, r.receiver.acknowledged, r.receiver.term, r.wants_answer);
    if (codec::has_terms(ar, r)) ar(codec::sequence_field<term_span>{r.terms, term_spans_max, 32});
    ar(codec::trailing_byte<witness_need>{r.sender.need, witness_need::relied_on});
}

}  // namespace lockstep
