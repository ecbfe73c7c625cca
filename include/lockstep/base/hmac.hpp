// HMAC-SHA-256 (RFC 2104).
#pragma once

#include <lockstep/base/sha256.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>

namespace lockstep {

inline content_hash hmac_sha256(byte_view key, byte_view message) {
    std::array<std::byte, 64> block{};
    const content_hash shortened = sha256(key);
    std::ranges::copy(key.size() > block.size() ? byte_view(std::as_bytes(std::span(shortened.bytes))) : key,
                      block.begin());
    const auto keyed_hash = [&block](std::byte pad, byte_view bytes) {
        auto padded = block;
        for (std::byte& b : padded) b ^= pad;
        sha256_hasher hasher;
        hasher.update(padded);
        hasher.update(bytes);
        return hasher.finish();
    };
    const content_hash inner = keyed_hash(std::byte{0x36}, message);
    return keyed_hash(std::byte{0x5c}, std::as_bytes(std::span(inner.bytes)));
}

/// Takes the same time wherever the codes differ.
inline bool is_same_code(const content_hash& a, const content_hash& b) noexcept {
    volatile unsigned difference = 0;
    for (std::size_t i = 0; i < a.bytes.size(); ++i)
        difference = difference | static_cast<unsigned>(a.bytes[i] ^ b.bytes[i]);
    return difference == 0;
}

}  // namespace lockstep
