// The keys that identify nodes, and the secrets that admit them. Plain values: `secure_streams` makes and proves them.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/parse_number.hpp>
#include <lockstep/base/sha256.hpp>

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace lockstep {

/// The public half of a node's Ed25519 key. Zero means "none".
struct public_key {
    std::array<std::uint8_t, 32> bytes{};
    friend constexpr auto operator<=>(const public_key&, const public_key&) = default;
    constexpr bool empty() const noexcept { return *this == public_key{}; }

    /// Returns 64 lower-case hexadecimal digits.
    std::string to_string() const { return content_hash{bytes}.to_string(); }
    /// The inverse of to_string(), which also takes upper case. Returns nothing for any other text.
    static std::optional<public_key> from_string(std::string_view text) {
        public_key key;
        if (text.size() != 2 * key.bytes.size()) return std::nullopt;
        for (std::size_t i = 0; i < key.bytes.size(); ++i)
            if (!parse_into(text.substr(2 * i, 2), key.bytes[i], 16)) return std::nullopt;
        return key;
    }
};

/// The private half of a node's Ed25519 key.
struct private_key {
    std::array<std::uint8_t, 32> bytes{};
};

/// The first half of the SHA-256 hash of a public key. An invitation names its inviter by it.
using key_hash = strong_uuid<struct key_hash_tag>;
/// The secret of an invitation.
using invitation_secret = strong_uuid<struct invitation_secret_tag>;

inline key_hash hash_of(const public_key& key) {
    const content_hash whole = sha256(std::as_bytes(std::span(key.bytes)));
    key_hash half;
    std::copy_n(whole.bytes.begin(), half.bytes.size(), half.bytes.begin());
    return half;
}

}  // namespace lockstep
