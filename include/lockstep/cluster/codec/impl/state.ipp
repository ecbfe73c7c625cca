#pragma once

#include <lockstep/cluster/codec/state.hpp>

#include <lockstep/cluster/codec/impl/configuration_at.ipp>
#include <lockstep/cluster/codec/impl/node_messages.ipp>
#include <lockstep/content/manifest.hpp>

namespace lockstep {

namespace codec {
inline constexpr std::uint8_t identity_version = 6;
inline constexpr std::uint8_t snapshot_record_version = 2;
inline constexpr std::uint8_t members_version = 1;

/// Each version appends fields to the one before. Version 4 adds none, and means `configured`. 5 means `has_budget`.
/// From version 6 on, both are stored.
struct versioned_identity {
    node_identity value;
    std::uint8_t version = 0;
};
template <class Archive>
void serialize(Archive& ar, versioned_identity& stored) {
    node_identity& i = stored.value;
    ar(i);
    if (stored.version >= 2) ar(i.written_to.inode, i.written_to.birth_ns, i.copied_from, i.unmatched);
    if (stored.version >= 3) ar(i.written_to.subvolume);
    if (stored.version >= 5) ar(i.configured);
    if (stored.version >= 6) ar(i.has_budget, predecessors_field{i.founding});
}

inline bool is_located(const node_identity& i) noexcept {
    return i.written_to != identity_file{} || !i.copied_from.empty() || i.unmatched;
}
/// The lowest version that can express the identity.
inline std::uint8_t version_of(const node_identity& i) noexcept {
    if (has_predecessors(i.founding)) return 6;
    if (i.has_budget) return 5;
    if (i.configured) return 4;
    if (i.written_to.subvolume != 0) return 3;
    return is_located(i) ? 2 : 1;
}

/// The version byte of a file; 0 if it is empty.
inline std::uint8_t version_in(const shared_bytes& bytes) {
    return bytes.empty() ? std::uint8_t{0} : std::to_integer<std::uint8_t>(bytes.view().front());
}
}  // namespace codec

template <class Archive>
void serialize(Archive& ar, snapshot_record& r) {
    ar(r.at, r.log_base, codec::bytes_field{r.manifest, content::encoded_manifest_bytes_max});
    if (r.configuration) ar(*r.configuration);
}

LOCKSTEP_DECL shared_bytes encode_identity(const node_identity& identity) {
    byte_buffer bytes;
    const std::uint8_t version = codec::version_of(identity);
    append_le(bytes, version);
    codec::encode_to(bytes, codec::versioned_identity{identity, version});
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<node_identity> decode_identity(const shared_bytes& bytes) {
    const std::uint8_t version = codec::version_in(bytes);
    codec::versioned_identity decoded{{}, version};
    if (const error_code error = codec::decode_into(decoded, bytes, codec::identity_version)) return error;
    if (version == 4) decoded.value.configured = true;
    if (version == 5) decoded.value.has_budget = true;
    // Only one encoding is valid.
    if (codec::version_of(decoded.value) != version) return make_error_code(errc::corrupt);
    return std::move(decoded.value);
}

LOCKSTEP_DECL shared_bytes encode_snapshot_record(const snapshot_record& record) {
    byte_buffer bytes;
    bytes.reserve(32 + record.manifest.size());
    append_le(bytes, record.configuration ? codec::snapshot_record_version : std::uint8_t{1});
    codec::encode_to(bytes, record);
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<snapshot_record> decode_snapshot_record(const shared_bytes& bytes) {
    snapshot_record decoded;
    if (codec::version_in(bytes) >= 2) decoded.configuration = raft::configuration_at{};
    if (const error_code error = codec::decode_into(decoded, bytes, codec::snapshot_record_version)) return error;
    return decoded;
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
