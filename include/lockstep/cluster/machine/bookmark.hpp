// What a machine on disk stores with each commit: all that a node needs to go on after the last applied entry. Pure.
// Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/raft/configuration.hpp>

#include <cstdint>
#include <optional>
#include <span>
#include <utility>

namespace lockstep {

inline constexpr std::uint8_t bookmark_format = 1;

/// Tells whose machine a directory holds.
struct cluster_origin {
    cluster_id cluster{};        ///< empty in a backup that is about to found a cluster
    std::uint64_t founders = 0;  ///< a checksum of their random disk ids. Unlike `cluster`, it outlasts `found_anew`
};

inline cluster_origin origin_of(const founding_record& record) {
    cluster_origin origin{record.cluster};
    for (const auto& [node, disk] : record.members)
        origin.founders = checksum(std::as_bytes(std::span(disk.bytes)), origin.founders);
    return origin;
}

struct bookmark {
    log_position at{};
    cluster_origin origin{};
    std::optional<raft::configuration_at> configuration{};  ///< in force at `at`; empty if that is the founding one
    log_index loaded{};  ///< of the last checkpoint that this node has installed; 0 if there is none
};

/// `head` is what a snapshot has before the machine.
inline shared_bytes encode_bookmark(const bookmark& b, byte_view head) {
    const shared_bytes members = b.configuration ? raft::encode_configuration(b.configuration->value) : shared_bytes();
    const log_index configured = b.configuration ? b.configuration->index : log_index{};
    byte_buffer bytes;
    append_bytes(bytes, bytes_le(bookmark_format, b.at.index.value, b.at.term.value, b.loaded.value, configured.value));
    append_bytes(bytes, std::as_bytes(std::span(b.origin.cluster.bytes)));
    append_le(bytes, b.origin.founders);
    append_text(bytes, as_text(members.view()));
    append_bytes(bytes, head);
    append_le(bytes, checksum(bytes));
    return shared_bytes(std::move(bytes));
}

/// Returns the head, which is a part of `bytes`. Errors: corrupt, newer_format.
inline result<byte_view> decode_bookmark(byte_view bytes, bookmark& b) {
    constexpr std::size_t sum_bytes = sizeof(std::uint64_t);
    if (bytes.size() < sum_bytes) return make_error_code(errc::corrupt);
    const byte_view body = bytes.first(bytes.size() - sum_bytes);
    if (checksum(body) != load_le<std::uint64_t>(bytes.last(sum_bytes).data())) return make_error_code(errc::corrupt);

    byte_reader from(body);
    if (from.number<std::uint8_t>() > bookmark_format) return make_error_code(errc::newer_format);
    b.at = {log_index(from.number<std::uint64_t>()), term(from.number<std::uint64_t>())};
    b.loaded = log_index(from.number<std::uint64_t>());
    const log_index configured(from.number<std::uint64_t>());
    for (std::uint8_t& byte : b.origin.cluster.bytes) byte = from.number<std::uint8_t>();
    b.origin.founders = from.number<std::uint64_t>();
    const byte_view members = from.bytes(from.number<std::uint32_t>());
    if (from.failed()) return make_error_code(errc::corrupt);
    if (!members.empty()) {
        auto decoded = raft::decode_configuration(members);
        if (!decoded) return decoded.error();
        b.configuration = {configured, std::move(*decoded)};
    }
    return body.last(from.left());
}

}  // namespace lockstep
