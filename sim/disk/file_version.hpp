// One version of a file's bytes, and whether stat() can tell it from another.
#pragma once

#include <lockstep/base/sha256.hpp>

#include <cstdint>

namespace lockstep::sim {

struct file_version {
    std::uint64_t size = 0;
    std::int64_t mtime_ns = 0;
    content_hash hash{};

    static file_version of(byte_view bytes, std::int64_t mtime_ns) { return {bytes.size(), mtime_ns, sha256(bytes)}; }
};

/// Whether an edit has changed the bytes, and kept the size and the mtime. Only the kernel's event tells such an edit
/// from damage. A new ctime does not, since a chmod or a rename of a damaged file causes one too.
inline bool left_no_trace(const file_version& before, const file_version& after) noexcept {
    return before.size == after.size && before.mtime_ns == after.mtime_ns && before.hash != after.hash;
}

}  // namespace lockstep::sim
