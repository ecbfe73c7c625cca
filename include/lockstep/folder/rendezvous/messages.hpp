// A probe and its answer. They travel in the frames of a join request. Format: docs/internals/formats/probes.md. No I/O.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/sha256.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/folder/rendezvous/settings.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::rendezvous {

struct probe_query {
    content_hash proof{};
    newcomer_role role = newcomer_role::member;  ///< never `witness`
    bool joins = false;                          ///< otherwise the sender only asks what the receiver is
    std::string address{};                       ///< the own name of a sender that joins
    node_id highest{};  ///< from the receiver's previous answer; the sender displaces no newer member
    friend bool operator==(const probe_query&, const probe_query&) = default;
};

/// What the answering node is to the asking one. The values are those on the wire.
enum class standing : std::uint8_t {
    stranger = 0,      ///< it does not have the secret of the probe
    only_readers = 1,  ///< that secret is its readers' secret, and the asking node is no reader
    empty = 2,
    member = 3,
    closed = 4,  ///< a reader or a witness, which admits nobody
};

struct probe_answer {
    content_hash proof{};  ///< empty from a stranger
    standing is = standing::stranger;
    std::vector<std::string> names{};
    node_id highest{};      ///< the highest id that a member knows
    std::string outcome{};  ///< a member's encoded join_answer, if the probe asked to join
    friend bool operator==(const probe_answer&, const probe_answer&) = default;
};

namespace detail {

/// A zero byte, with which no envelope begins, and the version 1.
inline constexpr std::uint16_t probe_mark = 0x0100;

inline byte_buffer head_with(const content_hash& proof) {
    byte_buffer bytes;
    append_le(bytes, probe_mark);
    append_bytes(bytes, std::as_bytes(std::span(proof.bytes)));
    return bytes;
}

inline content_hash read_head(byte_reader& in) {
    if (in.number<std::uint16_t>() != probe_mark) in.fail();
    content_hash proof;
    for (std::uint8_t& byte : proof.bytes) byte = in.number<std::uint8_t>();
    return proof;
}

template <class T>
T read_byte_up_to(byte_reader& in, T last) {
    const auto byte = in.number<std::uint8_t>();
    if (byte > static_cast<std::uint8_t>(last)) in.fail();
    return in.failed() ? T{} : static_cast<T>(byte);
}

inline std::string read_name(byte_reader& in) {
    std::string name = in.text();
    if (name.size() > raft::address_bytes_max) in.fail();
    return name;
}

}  // namespace detail

inline shared_bytes encode(const probe_query& query) {
    byte_buffer bytes = detail::head_with(query.proof);
    append_le(bytes, std::to_underlying(query.role));
    append_le(bytes, static_cast<std::uint8_t>(query.joins));
    append_text(bytes, query.address);
    append_le(bytes, query.highest.value);
    return shared_bytes(std::move(bytes));
}

inline shared_bytes encode(const probe_answer& answer) {
    byte_buffer bytes = detail::head_with(answer.proof);
    append_le(bytes, std::to_underlying(answer.is));
    append_le(bytes, static_cast<std::uint8_t>(answer.names.size()));
    for (const std::string& name : answer.names) append_text(bytes, name);
    append_le(bytes, answer.highest.value);
    append_text(bytes, answer.outcome);
    return shared_bytes(std::move(bytes));
}

inline std::optional<probe_query> decode_query(byte_view bytes) {
    byte_reader in(bytes);
    probe_query query{detail::read_head(in)};
    query.role = detail::read_byte_up_to(in, newcomer_role::reader);
    query.joins = detail::read_byte_up_to(in, true);
    query.address = detail::read_name(in);
    query.highest = node_id(in.number<std::uint64_t>());
    return in.finished() ? std::optional(std::move(query)) : std::nullopt;
}

inline std::optional<probe_answer> decode_answer(byte_view bytes) {
    byte_reader in(bytes);
    probe_answer answer{detail::read_head(in)};
    answer.is = detail::read_byte_up_to(in, standing::closed);
    answer.names.resize(detail::read_byte_up_to(in, names_max));
    for (std::string& name : answer.names) name = detail::read_name(in);
    answer.highest = node_id(in.number<std::uint64_t>());
    answer.outcome = in.text();
    return in.finished() ? std::optional(std::move(answer)) : std::nullopt;
}

}  // namespace lockstep::rendezvous
