// The `secure_streams` concept: byte streams that can be encrypted, and whose ends then prove their keys.
#pragma once

#include <lockstep/base/certificate_files.hpp>
#include <lockstep/base/keys.hpp>
#include <lockstep/concepts/byte_streams.hpp>
#include <lockstep/concepts/observer.hpp>

#include <array>
#include <chrono>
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
concept secure_streams =
    byte_streams<B> && requires(B& b, const typename B::stream& s, const private_key& key, const std::string& address,
                                unique_function<void(result<std::shared_ptr<typename B::stream>>)> connected) {
        { b.new_key() } -> std::same_as<private_key>;  // unpredictable, like new_secret()
        { b.new_secret() } -> std::same_as<invitation_secret>;
        { b.set_key(key) } -> std::same_as<public_key>;       // the key of this end, for later streams
        { b.connect_secure(address, std::move(connected)) };  // completes after both ends have proven their keys
        // Empty on a clear stream. On an accepted stream, valid once a read has returned bytes; until then it may be empty.
        { s.peer_key() } -> std::same_as<public_key>;
    };

/// Why certificate files cannot be used. Without a `code`, they can.
struct certificate_fault {
    error_code code{};
    std::string text{};  ///< one line that names the file
};

/// Optional: secure streams whose ends can prove their hosts by the certificates of an authority, in place of keys.
///
/// After use_certificates() has succeeded, a secure stream exists only if each end has verified the chain and the dates
/// of the other. The transport decides which hosts may talk.
template <class B>
concept certified_streams = secure_streams<B> && requires(B& b, const typename B::stream& s,
                                                          const certificate_files& files, const std::string& address,
                                                          unique_function<void(const report&)> tell, error_code error) {
    { b.use_certificates(files, std::move(tell)) } -> std::same_as<certificate_fault>;
    { b.certificate_expiry() } -> std::same_as<std::chrono::seconds>;  // of this end; negative once it has expired
    { B::is_certificate_error(error) } -> std::same_as<bool>;          // of connect_secure(): this end has refused
    { s.is_certified() } -> std::same_as<bool>;                        // valid when peer_key() would be
    { s.is_certified_for(address) } -> std::same_as<bool>;             // the certificate names the host of "host:port"
};

/// The first bytes that the dialler of a secure stream sends. A clear stream must not start with them.
inline constexpr std::array<std::byte, 2> tls_prefix{std::byte{0x16}, std::byte{0x03}};

inline bool starts_like_tls(byte_view bytes) noexcept {
    return bytes.size() >= tls_prefix.size() && equal(bytes.first(tls_prefix.size()), tls_prefix);
}

}  // namespace lockstep
