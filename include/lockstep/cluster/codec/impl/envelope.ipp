#pragma once

#include <lockstep/cluster/codec/envelope.hpp>

#include <lockstep/cluster/codec/impl/configuration_at.ipp>
#include <lockstep/cluster/codec/impl/member_messages.ipp>
#include <lockstep/cluster/codec/impl/node_messages.ipp>

#include <tuple>
#include <utility>
#include <variant>

namespace lockstep {

namespace raft {
template <class Archive>
void serialize(Archive& ar, entry& e) {
    ar(e.index, e.term, codec::bounded_enum<entry_kind>{e.kind, entry_kind::configuration}, e.data);
}
/// The same bytes with fewer calls, since a leader encodes each entry for each follower.
inline void serialize(codec::output_archive& ar, entry& e) {
    ar.raw(
        bytes_le(e.index.value, e.term.value, std::to_underlying(e.kind), static_cast<std::uint32_t>(e.data.size())));
    ar.raw(e.data.view());
}
template <class Archive>
void serialize(Archive& ar, vote_request& v) {
    ar(v.pre, v.last_index, v.last_term);
}
template <class Archive>
void serialize(Archive& ar, vote_reply& v) {
    ar(v.pre, v.granted);
}
template <class Archive>
void serialize(Archive& ar, append_request& a) {
    ar(a.prev_index, a.prev_term, a.commit, codec::sequence_field<entry>{a.entries, codec::entries_max, 21});
}
template <class Archive>
void serialize(Archive& ar, append_reply& a) {
    ar(a.rejected, a.index, a.rejected_prev, a.hint_term);
}
template <class Archive>
void serialize(Archive& ar, heartbeat& h) {
    ar(h.commit, h.round);
}
template <class Archive>
void serialize(Archive& ar, heartbeat_reply& h) {
    ar(h.round);
}
template <class Archive>
void serialize(Archive& ar, forwarded_proposal& f) {
    ar(codec::sequence_field<shared_bytes>{f.commands, codec::commands_max, 4});
}
template <class Archive>
void serialize(Archive& ar, read_request& r) {
    ar(r.id);
}
template <class Archive>
void serialize(Archive& ar, read_reply& r) {
    ar(r.id, r.ok, r.index);
}
template <class Archive>
void serialize(Archive& ar, snapshot_offer& s) {
    ar(s.at);
}
template <class Archive>
void serialize(Archive&, timeout_now&) {}
}  // namespace raft

namespace codec {

inline constexpr std::uint8_t envelope_version = 6;

/// The bodies of Raft messages that have more fields than those of `raft::message_body` with the same type.
inline constexpr std::uint8_t transfer_vote_request_body = 11;
inline constexpr std::uint8_t configured_snapshot_offer_body = 12;
static_assert(std::variant_size_v<raft::message_body> == transfer_vote_request_body);

inline std::uint8_t version_of(const raft::configuration_at& c) {
    return c.value.log_format > raft::unraised_log_format ? 5 : 4;
}

inline std::uint8_t version_of(const raft::append_request& append) {
    std::uint8_t version = 1;
    for (const raft::entry& e : append.entries) {
        if (e.kind != raft::entry_kind::configuration) continue;
        if (raft::is_raised_configuration(e.data.view())) return 5;
        version = 4;
    }
    return version;
}

inline std::uint8_t version_of(const raft::message& m) {
    if (const auto* append = std::get_if<raft::append_request>(&m.body)) return version_of(*append);
    if (const auto* offer = std::get_if<raft::snapshot_offer>(&m.body))
        return offer->configuration ? version_of(*offer->configuration) : 2;
    const auto* const request = std::get_if<raft::vote_request>(&m.body);
    const bool hands_over = std::holds_alternative<raft::timeout_now>(m.body) || (request && request->transfer);
    return hands_over ? 4 : 1;
}

inline std::uint8_t version_of(const member_message& m) {
    if (const auto* notice = std::get_if<members_notice>(&m.body)) return version_of(notice->committed);
    if (const auto* answer = std::get_if<join_answer>(&m.body)) return version_of(answer->committed);
    if (const auto* join = std::get_if<join_request>(&m.body))
        return join->from != join_request::sender::untold ? 5 : 4;
    if (const auto* change = std::get_if<change_request>(&m.body)) return change->raises_format() ? 5 : 4;
    const auto* const standing = std::get_if<standing_report>(&m.body);
    if (standing && !standing->terms.empty()) return 6;
    return standing && standing->sender.need != witness_need::none ? 5 : 4;
}

/// Returns the lowest format version that can represent the message. Receivers reject the message in any other version.
inline std::uint8_t version_of(const envelope_body& body) {
    if (const auto* state = std::get_if<founding_state>(&body)) return has_predecessors(state->record) ? 6 : 1;
    if (const auto* digest = std::get_if<machine_digest>(&body)) return digest->state ? 6 : 5;
    if (std::holds_alternative<holdings_query>(body) || std::holds_alternative<holdings_answer>(body)) return 5;
    if (const auto* change = std::get_if<member_message>(&body)) return version_of(*change);
    if (const auto* prepare = std::get_if<prepare_query>(&body)) return prepare->file.path.empty() ? 1 : 5;
    if (const auto* barrier = std::get_if<barrier_query>(&body)) return barrier->with_readers ? 5 : 1;
    if (std::holds_alternative<barrier_verdict>(body)) return 3;
    if (std::holds_alternative<snapshot_query>(body) || std::holds_alternative<snapshot_answer>(body)) return 2;
    const auto* const m = std::get_if<raft::message>(&body);
    return m != nullptr ? version_of(*m) : 1;
}

template <class Variant>
void save_variant(output_archive& ar, const Variant& v) {
    ar.number(static_cast<std::uint8_t>(v.index()));
    std::visit([&](const auto& message) { ar(message); }, v);
}

template <class Variant, std::size_t... I>
void load_alternative(input_archive& ar, Variant& v, std::size_t index, std::index_sequence<I...>) {
    const bool known = ((I == index ? (ar(v.template emplace<I>()), true) : false) || ...);
    if (!known) throw malformed{};
}
template <class Variant>
void load_variant(input_archive& ar, Variant& v) {
    const std::size_t index = ar.number<std::uint8_t>();
    load_alternative(ar, v, index, std::make_index_sequence<std::variant_size_v<Variant>>{});
}

}  // namespace codec

namespace raft {
inline void save(codec::output_archive& ar, const message& m) {
    ar(m.from, m.to, m.term);
    const auto* const request = std::get_if<vote_request>(&m.body);
    const auto* const offer = std::get_if<snapshot_offer>(&m.body);
    if (request && request->transfer) ar(codec::transfer_vote_request_body, *request);
    else if (offer && offer->configuration) ar(codec::configured_snapshot_offer_body, *offer, *offer->configuration);
    else codec::save_variant(ar, m.body);
}
inline void load(codec::input_archive& ar, message& m) {
    ar(m.from, m.to, m.term);
    const auto body = ar.number<std::uint8_t>();
    if (body == codec::transfer_vote_request_body) {
        ar(m.body.emplace<vote_request>(vote_request{.last_index = {}, .last_term = {}, .transfer = true}));
    } else if (body == codec::configured_snapshot_offer_body) {
        snapshot_offer& offer = m.body.emplace<snapshot_offer>();
        ar(offer, offer.configuration.emplace());
    } else {
        codec::load_alternative(ar, m.body, body, std::make_index_sequence<std::variant_size_v<message_body>>{});
    }
}
}  // namespace raft

inline void save(codec::output_archive& ar, const member_message& m) { codec::save_variant(ar, m.body); }
inline void load(codec::input_archive& ar, member_message& m) { codec::load_variant(ar, m.body); }

inline void load(codec::input_archive& ar, envelope& e) {
    ar(e.group);
    codec::load_variant(ar, e.body);
}

namespace codec {
/// The approximate size of the encoded message, to reserve memory.
inline std::size_t size_hint(const envelope_body& body) {
    std::size_t bytes = 128;
    if (const auto* a = std::get_if<chunk_answer>(&body))
        for (const auto& chunk : a->chunks) bytes += 8 + chunk.size();
    if (const auto* a = std::get_if<snapshot_answer>(&body)) bytes += a->manifest.size();
    const auto* m = std::get_if<raft::message>(&body);
    if (!m) return bytes;
    if (const auto* a = std::get_if<raft::append_request>(&m->body))
        for (const auto& e : a->entries) bytes += 32 + e.data.size();
    if (const auto* f = std::get_if<raft::forwarded_proposal>(&m->body))
        for (const auto& c : f->commands) bytes += 8 + c.size();
    return bytes;
}
}  // namespace codec

LOCKSTEP_DECL shared_bytes encode_envelope(group_id group, const envelope_body& body) {
    byte_buffer bytes;
    bytes.reserve(codec::size_hint(body));
    append_le(bytes, codec::version_of(body));
    codec::output_archive ar(bytes);
    ar(group);
    codec::save_variant(ar, body);
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL error_code decode_envelope_into(envelope& decoded, const shared_bytes& bytes) {
    if (const error_code error = codec::decode_into(decoded, bytes, codec::envelope_version)) return error;
    if (std::to_integer<std::uint8_t>(bytes.view().front()) != codec::version_of(decoded.body)) return errc::corrupt;
    return {};
}

}  // namespace lockstep
