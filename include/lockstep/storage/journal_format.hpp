// Encodes and decodes a journal: a header followed by records. Pure: no file access. Format:
// docs/internals/formats/journal.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>

#include <cstdint>
#include <optional>
#include <string_view>

namespace lockstep::storage::journal_format {

inline constexpr std::string_view magic = "LSTEPJNL";
inline constexpr std::uint32_t version = 1;
inline constexpr std::uint32_t record_magic = 0x4452434a;  // "JCRD"
inline constexpr std::size_t header_size = 64;
inline constexpr std::size_t record_header_size = 32;
inline constexpr std::size_t alignment = 8;
inline constexpr std::size_t record_max = std::size_t{1} << 24;

/// `salt` is part of the checksums of all records, so that records of another file are not valid here.
LOCKSTEP_DECL byte_buffer encode_header(std::uint64_t salt);
/// Returns the salt. Errors: corrupt, newer_format.
LOCKSTEP_DECL result<std::uint64_t> decode_header(byte_view bytes);

/// Size of a record in the file.
constexpr std::size_t record_size(std::size_t data_bytes) noexcept {
    return (record_header_size + data_bytes + alignment - 1) / alignment * alignment;
}

struct record_view {
    std::uint64_t number = 0;   ///< 1, 2, 3 … within the file
    std::uint64_t durable = 0;  ///< the records up to this number were fsynced before this one was written
    byte_view data;
    std::uint64_t size = 0;  ///< total size in the file
};

/// Appends a record to `to`. `offset`: where the record will be in the file.
LOCKSTEP_DECL void append_record(byte_buffer& to, std::uint64_t offset, std::uint64_t salt, std::uint64_t number,
                                 std::uint64_t durable, byte_view data);

/// The size in the file that a record has according to its header, with which `bytes` begin; 0 if there is none.
LOCKSTEP_DECL std::size_t claimed_size(byte_view bytes) noexcept;

/// Returns the record at `offset`, if there is a complete one. `file` is the content of the whole file.
LOCKSTEP_DECL std::optional<record_view> read_record(byte_view file, std::uint64_t offset, std::uint64_t salt);

}  // namespace lockstep::storage::journal_format

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/storage/impl/journal_format.ipp>
#endif
