// The first 20 bytes of segments, packs, indexes, journals and small files: a magic text of 8 bytes, a checksum, and a
// version. The checksum covers all bytes after it. Pure.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/base/result.hpp>

#include <algorithm>

namespace lockstep::storage::file_head {

/// Call once the rest of `bytes` is complete.
inline void write(byte_buffer& bytes, std::string_view magic, std::uint32_t version) {
    std::ranges::copy(as_bytes(magic), bytes.begin());
    store_le(bytes.data() + 16, version);
    store_le(bytes.data() + 8, checksum(byte_view(bytes).subspan(16)));
}

/// Returns the version. Errors: corrupt, newer_format. Precondition: `bytes` has at least 20 bytes.
inline result<std::uint32_t> read(byte_view bytes, std::string_view magic, std::uint32_t newest) {
    if (!equal(bytes.first(magic.size()), as_bytes(magic))) return make_error_code(errc::corrupt);
    if (load_le<std::uint64_t>(bytes.data() + 8) != checksum(bytes.subspan(16))) return make_error_code(errc::corrupt);
    const auto version = load_le<std::uint32_t>(bytes.data() + 16);
    if (version > newest) return make_error_code(errc::newer_format);
    return version;
}

}  // namespace lockstep::storage::file_head
