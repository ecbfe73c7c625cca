// The size of the largest file that a node sends. A larger one is skipped like a file that cannot be read: it stays on
// its node, no committed version replaces it, and barriers name it.
#pragma once

#include <algorithm>
#include <cstdint>

namespace lockstep::sync {

/// A manifest holds about five million chunks (content/manifest.hpp). A file of this size has about 4.6 million.
inline constexpr std::uint64_t file_bytes_max = std::uint64_t{320} << 30;

/// Whether a file of `bytes` is too large. Releases up to 0.6 have sent larger files if their chunks happened to fit, so
/// a file may keep a size that was `accepted` before.
constexpr bool is_too_large(std::uint64_t bytes, std::uint64_t accepted = 0) noexcept {
    return bytes > std::max(file_bytes_max, accepted);
}

}  // namespace lockstep::sync
