#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/storage/file_head.hpp>
#include <lockstep/storage/journal_format.hpp>

#include <algorithm>

namespace lockstep::storage::journal_format {

LOCKSTEP_DECL byte_buffer encode_header(std::uint64_t salt) {
    byte_buffer bytes(header_size);
    store_le(bytes.data() + 24, salt);
    file_head::write(bytes, magic, version);
    return bytes;
}

LOCKSTEP_DECL result<std::uint64_t> decode_header(byte_view bytes) {
    if (bytes.size() < header_size) return make_error_code(errc::corrupt);
    LOCKSTEP_TRY(file_head::read(bytes.first(header_size), magic, version));
    return load_le<std::uint64_t>(bytes.data() + 24);
}

LOCKSTEP_DECL void append_record(byte_buffer& to, std::uint64_t offset, std::uint64_t salt, std::uint64_t number,
                                 std::uint64_t durable, byte_view data) {
    LOCKSTEP_ASSERT(data.size() <= record_max);
    const std::size_t at = to.size();
    to.resize(at + record_size(data.size()));
    std::byte* head = to.data() + at;
    store_le(head + 8, static_cast<std::uint32_t>(data.size()));
    store_le(head + 12, record_magic);
    store_le(head + 16, number);
    store_le(head + 24, durable);
    std::copy(data.begin(), data.end(), to.begin() + static_cast<std::ptrdiff_t>(at + record_header_size));
    store_le(head, checksum(byte_view(to).subspan(at + 8), salt + offset));
}

LOCKSTEP_DECL std::size_t claimed_size(byte_view bytes) noexcept {
    if (bytes.size() < record_header_size || load_le<std::uint32_t>(bytes.data() + 12) != record_magic) return 0;
    const std::size_t length = load_le<std::uint32_t>(bytes.data() + 8);
    return length > record_max ? 0 : record_size(length);
}

LOCKSTEP_DECL std::optional<record_view> read_record(byte_view file, std::uint64_t offset, std::uint64_t salt) {
    if (offset > file.size()) return std::nullopt;
    const byte_view bytes = file.subspan(static_cast<std::size_t>(offset));
    const std::size_t size = claimed_size(bytes);
    if (size == 0 || size > bytes.size()) return std::nullopt;
    const std::byte* head = bytes.data();
    const std::size_t length = load_le<std::uint32_t>(head + 8);
    if (load_le<std::uint64_t>(head) != checksum(bytes.first(size).subspan(8), salt + offset)) return std::nullopt;
    return record_view{load_le<std::uint64_t>(head + 16), load_le<std::uint64_t>(head + 24),
                       bytes.subspan(record_header_size, length), size};
}

}  // namespace lockstep::storage::journal_format
