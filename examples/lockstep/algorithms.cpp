#include "algorithms.hpp"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

namespace program {
namespace {

bool is_offered(auto fetch, auto release, const char* name) {
    auto* const algorithm = fetch(nullptr, name, nullptr);
    const bool is_found = algorithm != nullptr;
    release(algorithm);
    ERR_clear_error();
    return is_found;
}

std::string lack_of(const std::string& name) {
    return "OpenSSL offers no " + name +
           " on this machine. Activate its default provider in openssl.cnf, or name another file with OPENSSL_CONF";
}

}  // namespace

std::string check_hash_algorithm() { return is_offered(EVP_MD_fetch, EVP_MD_free, "SHA256") ? "" : lack_of("SHA-256"); }

std::string check_key_algorithms() {
    if (!is_offered(EVP_SIGNATURE_fetch, EVP_SIGNATURE_free, "ED25519")) return lack_of("Ed25519");
    if (!is_offered(EVP_KEYEXCH_fetch, EVP_KEYEXCH_free, "X25519")) return lack_of("X25519");
    if (!is_offered(EVP_CIPHER_fetch, EVP_CIPHER_free, "AES-128-GCM")) return lack_of("AES-128-GCM");
    return RAND_status() == 1 ? "" : lack_of("random numbers");
}

}  // namespace program
