// The `secure_streams` concept: byte streams that can be encrypted, and whose ends then prove their keys.
#pragma once

#include <lockstep/base/keys.hpp>
#include <lockstep/concepts/byte_streams.hpp>

#include <array>
#include <concepts>
#include <memory>
#include <string>
#include <utility>

namespace lockstep {

/// Refines `byte_streams`. A stream proves which key is at its other end; the transport decides which keys may talk.
///
/// connect() still makes a clear stream. Once set_key() was called, a listener accepts both kinds, and the transport
/// refuses the kind that it does not want. Errors and optional members: docs/concepts/secure_streams.md.
template <class B>
concept secure_streams = byte_streams<B> &&
    requires(B& b, const typename B::stream& s, const private_key& key, const std::string& address,
             unique_function<void(result<std::shared_ptr<typename B::stream>>)> connected) {
    { b.new_key() } -> std::same_as<private_key>;  // unpredictable, like new_secret()
    { b.new_secret() } -> std::same_as<invitation_secret>;
    { b.set_key(key) } -> std::same_as<public_key>;     // the key of this end, for later streams
    {b.connect_secure(address, std::move(connected))};  // completes after both ends have proven their keys
    // Empty on a clear stream. On an accepted stream, valid once a read has returned bytes; until then it may be empty.
    { s.peer_key() } -> std::same_as<public_key>;
};

/// The first bytes that the dialler of a secure stream sends. A clear stream must not start with them.
inline constexpr std::array<std::byte, 2> tls_prefix{std::byte{0x16}, std::byte{0x03}};

inline bool starts_like_tls(byte_view bytes) noexcept {
    return bytes.size() >= tls_prefix.size() && equal(bytes.first(tls_prefix.size()), tls_prefix);
}

}  // namespace lockstep
