// Encodes and decodes the records of a shared log. Pure. Format: docs/internals/formats/shared_log.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/concepts/log_storage.hpp>

#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <utility>

namespace lockstep::storage::detail {

/// The term of the inner log and of all its records: "LSGROUPS". No election reaches it.
inline constexpr term shared_log_term{0x5350'554f'5247'534c};
inline constexpr std::uint8_t shared_log_version = 2;
inline constexpr std::uint8_t version_with_summaries = 2;
/// Stands for the previous term in a record of version 1.
inline constexpr term unknown_term{std::numeric_limits<std::uint64_t>::max()};
inline constexpr std::size_t group_record_header_bytes = 78;
inline constexpr std::size_t group_entry_header_bytes = 13;
inline constexpr std::uint64_t group_record_bytes_max = std::numeric_limits<std::uint32_t>::max();
/// The most entries that a group can have after its base.
inline constexpr std::uint64_t group_entries_max = std::numeric_limits<std::uint32_t>::max();

/// An index of the inner log. Its own type keeps it apart from the indexes of a group's entries.
using log_slot = strong_number<struct log_slot_tag>;

inline log_slot slot_of(const log_record& stored) noexcept { return log_slot(stored.index.value); }
inline log_index inner_index(log_slot slot) noexcept { return log_index(slot.value); }

/// Includes both ends.
struct slot_range {
    log_slot first;
    log_slot last;

    bool contains(log_slot slot) const noexcept { return first <= slot && slot <= last; }
};

struct stored_place {
    log_slot slot;
    std::uint32_t bytes = 0;
};

/// The state of a group's log, apart from its entries.
struct group_head {
    lockstep::term term;
    node_id voted_for;
    log_position base;
    log_index last;
    std::uint64_t stamp = 0;  ///< see shared_log::set_stamp()
};

enum class group_record_kind : std::uint8_t { write, erasure };

struct group_entry {
    log_index index;
    lockstep::term term;
    std::uint8_t kind = 0;
    byte_view data;
};

/// A decoded record. It refers to the bytes that it was decoded from.
struct group_record {
    stored_place place;
    group_record_kind kind = group_record_kind::write;
    log_slot serial;  ///< the slot in which the record was first written
    group_id group;
    group_head head;
    std::uint32_t count = 0;       ///< the number of entries; they end at head.last
    term previous = unknown_term;  ///< of the entry before first(), or of the base
    byte_view entries;

    log_index first() const noexcept { return head.last - count + 1; }
    bool is_copy() const noexcept { return serial != place.slot; }

    /// Returns false if the entries do not fill their bytes exactly. decode_group_record() has checked that.
    template <class Visit>
    bool for_each_entry(Visit visit) const {
        byte_reader in(entries);
        for (std::uint32_t i = 0; i < count && !in.failed(); ++i) {
            const term entry_term(in.number<std::uint64_t>());
            const auto entry_kind = in.number<std::uint8_t>();
            const auto length = in.number<std::uint32_t>();
            visit(group_entry{first() + i, entry_term, entry_kind, in.bytes(length)});
        }
        return in.finished();
    }
};

/// The result lacks its serial, which set_serial() adds.
inline byte_buffer encode_group_record(group_record_kind kind, group_id group, const group_head& head, term previous,
                                       std::span<const log_record> entries = {}) {
    std::size_t size = group_record_header_bytes;
    for (const log_record& entry : entries) size += group_entry_header_bytes + entry.data.size();
    LOCKSTEP_ASSERT(size <= group_record_bytes_max);
    constexpr std::uint64_t no_serial_yet = 0;
    byte_buffer bytes;
    bytes.reserve(size);
    append_bytes(bytes,
                 bytes_le(shared_log_version, std::to_underlying(kind), no_serial_yet, group.value, head.term.value,
                          head.voted_for.value, head.base.index.value, head.base.term.value, head.last.value,
                          head.stamp, static_cast<std::uint32_t>(entries.size()), previous.value));
    for (const log_record& entry : entries) {
        append_bytes(bytes, bytes_le(entry.term.value, entry.kind, static_cast<std::uint32_t>(entry.data.size())));
        append_bytes(bytes, entry.data.view());
    }
    return bytes;
}

inline constexpr std::size_t serial_offset = 2, group_offset = 10;

inline void set_serial(byte_buffer& record, log_slot serial) noexcept {
    store_le(record.data() + serial_offset, serial.value);
}
/// Precondition of both: the record is valid.
inline log_slot serial_of(const log_record& stored) noexcept {
    return log_slot(load_le<std::uint64_t>(stored.data.data() + serial_offset));
}
inline group_id group_of(const log_record& stored) noexcept {
    return group_id(load_le<std::uint64_t>(stored.data.data() + group_offset));
}

/// Errors: newer_format, corrupt.
inline result<group_record> decode_group_record(const log_record& stored) {
    byte_reader in(stored.data.view());
    const auto version = in.number<std::uint8_t>();
    if (stored.term != shared_log_term || version == 0) return make_error_code(errc::corrupt);
    if (version > shared_log_version) return make_error_code(errc::newer_format);

    const auto number = [&in] { return in.number<std::uint64_t>(); };
    group_record record;
    group_head& head = record.head;
    record.place = {slot_of(stored), static_cast<std::uint32_t>(stored.data.size())};
    record.kind = group_record_kind{in.number<std::uint8_t>()};
    record.serial = log_slot(number());
    record.group = group_id(number());
    head = {term(number()), node_id(number()), {log_index(number()), term(number())}, log_index(number()), number()};
    record.count = in.number<std::uint32_t>();
    if (version >= version_with_summaries) record.previous = term(number());
    record.entries = in.bytes(in.left());

    if (in.failed() || record.kind > group_record_kind::erasure) return make_error_code(errc::corrupt);
    if (record.serial == log_slot{} || record.serial > record.place.slot) return make_error_code(errc::corrupt);
    if (head.last < head.base.index) return make_error_code(errc::corrupt);
    const std::uint64_t length = head.last - head.base.index;
    if (record.count > length || length > group_entries_max) return make_error_code(errc::corrupt);
    if (!record.for_each_entry([](const group_entry&) {})) return make_error_code(errc::corrupt);
    return record;
}

/// The live records among these slots cannot be read.
struct damaged_slots {
    slot_range slots;
    storage_error why;
};

/// Explains an error of decode_group_record().
inline storage_error undecodable(log_slot slot, const error_code& why) {
    const char* const what = why == errc::newer_format ? "was written by a newer version" : "is invalid";
    return {why, "record " + std::to_string(slot.value) + " of the shared log " + what};
}

/// Explains why the inner log did not return a record that it must have.
inline storage_error unreadable(log_slot slot, const storage_error& why) {
    if (why.code && why.code != errc::not_found) return why;
    const std::string cause = why.detail.empty() ? "" : ": " + why.detail;
    return {errc::corrupt, "record " + std::to_string(slot.value) + " of the shared log is missing" + cause};
}

}  // namespace lockstep::storage::detail
