// HMAC-SHA-256 (RFC 2104), and the comparison of secrets.
#pragma once

#include <lockstep/base/sha256.hpp>

#include <span>

namespace lockstep {
namespace detail {

/// The time depends only on the sizes, and not on where the bytes differ.
LOCKSTEP_DECL bool is_same_secret(byte_view a, byte_view b) noexcept;

}  // namespace detail

/// Precondition: the key is shorter than 2 GiB.
LOCKSTEP_DECL content_hash hmac_sha256(byte_view key, byte_view message);

/// Takes the same time wherever the codes differ.
inline bool is_same_code(const content_hash& a, const content_hash& b) noexcept {
    return detail::is_same_secret(std::as_bytes(std::span(a.bytes)), std::as_bytes(std::span(b.bytes)));
}

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/base/impl/hmac.ipp>
#endif
