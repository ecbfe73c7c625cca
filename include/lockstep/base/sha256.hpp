// SHA-256 hashes, which identify contents.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>

#include <array>
#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace lockstep {

/// The SHA-256 hash of a content. Zero means "none".
struct content_hash {
    std::array<std::uint8_t, 32> bytes{};
    friend constexpr auto operator<=>(const content_hash&, const content_hash&) = default;
    constexpr bool empty() const noexcept { return *this == content_hash{}; }
    std::string to_string() const { return detail::hex_text(std::as_bytes(std::span(bytes))); }
};

/// Hashes data that arrives in pieces. Not copyable, and not thread-safe.
class sha256_hasher {
public:
    LOCKSTEP_DECL sha256_hasher();
    LOCKSTEP_DECL ~sha256_hasher();
    sha256_hasher(const sha256_hasher&) = delete;
    sha256_hasher& operator=(const sha256_hasher&) = delete;

    LOCKSTEP_DECL void update(byte_view bytes);
    /// Returns the hash of all updates since the last finish(), and starts a new one.
    LOCKSTEP_DECL content_hash finish();
    /// Takes over the state of `other`, as if this hasher had got the same updates.
    LOCKSTEP_DECL void continue_from(const sha256_hasher& other);

private:
    LOCKSTEP_DECL void start();

    void* context_;
    bool started_ = false;  ///< true after the first update() since the last finish()
};

LOCKSTEP_DECL content_hash sha256(byte_view bytes);

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/base/impl/sha256.ipp>
#endif
