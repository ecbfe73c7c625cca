// Encodes and decodes the write-ahead log: segment headers, batches and records. Pure: no file access. Format:
// docs/internals/formats/wal.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/log_storage.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::storage::wal_format {

inline constexpr std::string_view magic = "LSTEPWAL";
inline constexpr std::uint32_t version = 2;
/// The first format version whose segments may contain a base_record.
inline constexpr std::uint32_t version_with_base = 2;
inline constexpr std::uint32_t batch_magic = 0x48435442;  // "BTCH"
/// The segment header fills a page, so that appends never rewrite its sectors.
inline constexpr std::size_t header_size = 4096;
inline constexpr std::size_t batch_header_size = 64;
inline constexpr std::size_t record_header_size = 32;
inline constexpr std::size_t alignment = 8;
/// Offsets are stored in 32 bits.
inline constexpr std::uint64_t segment_size_max = std::uint64_t{1} << 31;

struct segment_header {
    std::uint64_t sequence = 0;
    std::uint64_t salt = 0;
    std::uint32_t format = version;
    bool is_reused = false;  ///< the bytes of an earlier segment may follow the last batch
};

/// Returns the seed for the checksums of a segment's batches and records. Together with the offset, it makes data from
/// another segment or another offset fail the check.
LOCKSTEP_DECL std::uint64_t segment_seed(const segment_header& header) noexcept;

/// Encodes a segment header in the newest format version, ignoring `header.format`.
LOCKSTEP_DECL byte_buffer encode_header(const segment_header& header);
/// Errors: corrupt; newer_format; truncated if there are fewer than header_size bytes.
LOCKSTEP_DECL result<segment_header> decode_header(byte_view bytes);

/// Returns the file name of a segment: "wal-", the sequence number as 16 hexadecimal digits, and ".log".
LOCKSTEP_DECL std::string segment_name(std::uint64_t sequence);
LOCKSTEP_DECL std::optional<std::uint64_t> sequence_of(std::string_view name);

struct batch_header {
    std::uint64_t number = 0;   ///< 1, 2, 3 … across all segments
    std::uint64_t durable = 0;  ///< the batches up to this number were fsynced before this one was written
    lockstep::term term;
    node_id voted_for;
    log_index first;          ///< index of the first record; 0 if there are none
    std::uint32_t count = 0;  ///< number of records
    std::uint64_t body = 0;   ///< size of the records after this header
};

/// The place of a record in its segment.
struct record_place {
    std::uint32_t offset = 0;  ///< offset of the record header
    std::uint32_t length = 0;  ///< length of the data
    friend bool operator==(const record_place&, const record_place&) = default;
};

constexpr std::uint64_t record_size(std::uint64_t length) noexcept {
    return (record_header_size + length + alignment - 1) / alignment * alignment;
}

/// Says that the log starts after position `at`, called the base. Each base record is written as a batch of its own.
struct base_record {
    log_position at;
    std::uint64_t first_segment = 0;  ///< the first segment that is still needed; earlier ones can be removed
    bool anew = false;                ///< the whole log was cleared, including the records after the base
};
/// The record kinds of a base_record, without and with `anew`. Kinds below 256 belong to the user of the log.
inline constexpr std::uint32_t kind_base = 256;
inline constexpr std::uint32_t kind_anew = 257;
inline constexpr std::uint64_t base_batch_size = batch_header_size + record_size(8);

/// Size of the batch that append_batch adds.
LOCKSTEP_DECL std::uint64_t batch_size(const log_batch& batch) noexcept;

/// Appends a batch to `to`. `offset`: where the batch will be in the segment. Adds the places of its records to
/// `places`. Precondition: batch_size() is at most segment_size_max.
LOCKSTEP_DECL void append_batch(byte_buffer& to, std::uint64_t offset, std::uint64_t seed, std::uint64_t number,
                                std::uint64_t durable, const log_batch& batch, std::vector<record_place>& places);

/// Appends a batch with only a base record: base_batch_size bytes.
LOCKSTEP_DECL void append_base(byte_buffer& to, std::uint64_t offset, std::uint64_t seed, std::uint64_t number,
                               std::uint64_t durable, lockstep::term term, node_id voted_for, const base_record& base);

/// Decodes the batch header at `offset` of a segment. Empty if there is no valid one.
LOCKSTEP_DECL std::optional<batch_header> read_batch_header(byte_view segment, std::uint64_t offset,
                                                            std::uint64_t seed);

struct record_view {
    log_index index;
    lockstep::term term;
    std::uint32_t kind = 0;  ///< below 256: chosen by the user of the log; else kind_base or kind_anew
    byte_view data;
};

/// Decodes the record at the start of `bytes`, which come from `offset` of the segment. More data may follow it. Empty
/// if it is not valid.
LOCKSTEP_DECL std::optional<record_view> read_record(byte_view bytes, std::uint64_t offset, std::uint64_t seed);

/// Decodes `record` as a base_record. Returns nothing if it is of another kind.
LOCKSTEP_DECL std::optional<base_record> read_base(const record_view& record) noexcept;

}  // namespace lockstep::storage::wal_format

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/storage/impl/wal_format.ipp>
#endif
