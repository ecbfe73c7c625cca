#pragma once

#include <lockstep/cluster/codec/state.hpp>

#include <lockstep/cluster/codec/impl/configuration_at.ipp>
#include <lockstep/cluster/codec/impl/node_messages.ipp>
#include <lockstep/content/manifest.hpp>

namespace lockstep {

namespace codec {
inline constexpr std::uint8_t identity_version = 5;
inline constexpr std::uint8_t snapshot_record_version = 2;
inline constexpr std::uint8_t members_version = 1;

/// An identity in version 2 of the format.
struct located_identity {
    node_identity value;
};
template <class Archive>
void serialize(Archive& ar, located_identity& i) {
    ar(i.value, i.value.written_to.inode, i.value.written_to.birth_ns, i.value.copied_from, i.value.unmatched);
}

/// An identity in version 3 of the format. Version 4 has the same fields, and means `configured`.
struct subvolume_identity {
    node_identity value;
};
template <class Archive>
void serialize(Archive& ar, subvolume_identity& i) {
    located_identity located{std::move(i.value)};
    ar(located, located.value.written_to.subvolume);
    i.value = std::move(located.value);
}

/// An identity in version 5 of the format, which means `has_budget`.
struct budgeted_identity {
    node_identity value;
};
template <class Archive>
void serialize(Archive& ar, budgeted_identity& i) {
    subvolume_identity earlier{std::move(i.value)};
    ar(earlier, earlier.value.configured);
    i.value = std::move(earlier.value);
}

inline bool is_located(const node_identity& i) noexcept {
    return i.written_to != identity_file{} || !i.copied_from.empty() || i.unmatched;
}
/// The lowest version that can express the identity.
inline std::uint8_t version_of(const node_identity& i) noexcept {
    if (i.has_budget) return 5;
    if (i.configured) return 4;
    if (i.written_to.subvolume != 0) return 3;
    return is_located(i) ? 2 : 1;
}

template <class Encoded>
result<node_identity> decode_identity_as(const shared_bytes& bytes, std::uint8_t version) {
    Encoded decoded{};
    if (const error_code error = decode_into(decoded, bytes, version)) return error;
    if (version == 4) decoded.value.configured = true;
    decoded.value.has_budget = version == 5;
    if (version_of(decoded.value) != version) return make_error_code(errc::corrupt);  // only one encoding is valid
    return std::move(decoded.value);
}
}  // namespace codec

template <class Archive>
void serialize(Archive& ar, snapshot_record& r) {
    ar(r.at, r.log_base, codec::bytes_field{r.manifest, content::encoded_manifest_bytes_max});
    if (r.configuration) ar(*r.configuration);
}

namespace codec {
/// A snapshot record in version 2 of the format.
struct configured_snapshot_record {
    snapshot_record value{{}, {}, {}, raft::configuration_at{}};
};
template <class Archive>
void serialize(Archive& ar, configured_snapshot_record& r) {
    ar(r.value);
}
}  // namespace codec

LOCKSTEP_DECL shared_bytes encode_identity(const node_identity& identity) {
    byte_buffer bytes;
    const std::uint8_t version = codec::version_of(identity);
    append_le(bytes, version);
    if (version == 5) codec::encode_to(bytes, codec::budgeted_identity{identity});
    else if (version >= 3) codec::encode_to(bytes, codec::subvolume_identity{identity});
    else if (version == 2) codec::encode_to(bytes, codec::located_identity{identity});
    else codec::encode_to(bytes, identity);
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<node_identity> decode_identity(const shared_bytes& bytes) {
    if (bytes.empty() || bytes.view().front() == std::byte{1}) return codec::decode_all<node_identity>(bytes, 1);
    if (bytes.view().front() == std::byte{2}) return codec::decode_identity_as<codec::located_identity>(bytes, 2);
    const auto version = std::to_integer<std::uint8_t>(bytes.view().front());
    if (version == 3 || version == 4) return codec::decode_identity_as<codec::subvolume_identity>(bytes, version);
    return codec::decode_identity_as<codec::budgeted_identity>(bytes, codec::identity_version);
}

LOCKSTEP_DECL shared_bytes encode_snapshot_record(const snapshot_record& record) {
    byte_buffer bytes;
    bytes.reserve(32 + record.manifest.size());
    append_le(bytes, record.configuration ? codec::snapshot_record_version : std::uint8_t{1});
    codec::encode_to(bytes, record);
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<snapshot_record> decode_snapshot_record(const shared_bytes& bytes) {
    if (bytes.empty() || bytes.view().front() == std::byte{1}) return codec::decode_all<snapshot_record>(bytes, 1);
    codec::configured_snapshot_record decoded;
    if (const error_code error = codec::decode_into(decoded, bytes, codec::snapshot_record_version)) return error;
    return std::move(decoded.value);
}

LOCKSTEP_DECL shared_bytes encode_members(const raft::configuration_at& members) {
    byte_buffer bytes;
    append_le(bytes, codec::members_version);
    codec::encode_to(bytes, members);
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<raft::configuration_at> decode_members(const shared_bytes& bytes) {
    return codec::decode_all<raft::configuration_at>(bytes, codec::members_version);
}

}  // namespace lockstep
