// Keys without cryptography, for models of `secure_streams` whose network hands each end the key of the other.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>

#include <algorithm>

namespace lockstep::testing {

inline private_key pretend_private_key(const invitation_secret& unique) {
    private_key key;
    std::copy(unique.bytes.begin(), unique.bytes.end(), key.bytes.begin());
    return key;
}

inline public_key pretend_public_key(const private_key& key) {
    return {sha256(std::as_bytes(std::span(key.bytes))).bytes};
}

/// The bytes that a listener without a key reads from the dialler of a secure stream.
inline byte_buffer pretend_tls_hello() {
    byte_buffer bytes(200);
    std::copy(tls_prefix.begin(), tls_prefix.end(), bytes.begin());
    return bytes;
}

}  // namespace lockstep::testing
