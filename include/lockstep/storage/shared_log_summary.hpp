// A summary names the owners of a range of records, so that they are still known when the records are damaged. Each
// batch of a shared log ends with its own, and the host keeps one of the whole log. Pure.
// Format: docs/internals/formats/shared_log.md.
#pragma once

#include <lockstep/storage/shared_log_format.hpp>

#include <cstdint>
#include <vector>

namespace lockstep::storage::detail {

/// The kind of a summary in the inner log.
inline constexpr std::uint8_t summary_kind = 1;
inline bool is_summary(const log_record& stored) noexcept { return stored.kind == summary_kind; }

struct log_summary {
    static constexpr std::size_t header_bytes = 18;
    static constexpr std::size_t owner_bytes = 16;

    struct owner {
        group_id group;
        log_slot serial;
    };

    slot_range slots{};
    std::vector<owner> owners{};  ///< of a batch: one for each record; of a log: the newest record of each group
    bool is_final = false;        ///< the host has stopped, and has answered no write after these slots
};

inline byte_buffer encode_summary(const log_summary& summary) {
    byte_buffer bytes;
    bytes.reserve(log_summary::header_bytes + summary.owners.size() * log_summary::owner_bytes);
    append_bytes(bytes, bytes_le(shared_log_version, std::uint8_t{summary.is_final}, summary.slots.first.value,
                                 summary.slots.last.value));
    for (const auto& [group, serial] : summary.owners) append_bytes(bytes, bytes_le(group.value, serial.value));
    return bytes;
}

/// Errors: newer_format, corrupt.
inline result<log_summary> decode_summary(byte_view bytes) {
    byte_reader in(bytes);
    const auto version = in.number<std::uint8_t>();
    if (version > shared_log_version) return make_error_code(errc::newer_format);
    const auto is_final = in.number<std::uint8_t>();
    const auto number = [&in] { return in.number<std::uint64_t>(); };
    log_summary summary{{log_slot(number()), log_slot(number())}, {}, is_final == 1};
    while (in.left() != 0) summary.owners.push_back({group_id(number()), log_slot(number())});
    if (in.failed() || version < version_with_summaries || is_final > 1) return make_error_code(errc::corrupt);
    return summary;
}

}  // namespace lockstep::storage::detail
