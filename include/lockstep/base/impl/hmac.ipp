#pragma once

#include <lockstep/base/hmac.hpp>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <utility>

namespace lockstep {

LOCKSTEP_DECL bool detail::is_same_secret(byte_view a, byte_view b) noexcept {
    return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

LOCKSTEP_DECL content_hash hmac_sha256(byte_view key, byte_view message) {
    LOCKSTEP_ASSERT(std::in_range<int>(key.size()));
    if (key.empty()) key = as_bytes("");  // OpenSSL refuses a null key
    content_hash code;
    const unsigned char* const written =
        HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(message.data()), message.size(), code.bytes.data(), nullptr);
    LOCKSTEP_ASSERT(written != nullptr);
    return code;
}

}  // namespace lockstep
