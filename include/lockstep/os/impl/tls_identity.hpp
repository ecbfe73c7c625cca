// What a node shows in a TLS handshake, and the settings of all its links. That is either a certificate that only carries
// the node's public key, or one from an authority.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/keys.hpp>

#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <vector>

namespace lockstep::detail {

struct openssl_deleter {
    void operator()(BIO* p) const noexcept { BIO_free(p); }
    void operator()(EVP_PKEY* p) const noexcept { EVP_PKEY_free(p); }
    void operator()(GENERAL_NAMES* p) const noexcept { GENERAL_NAMES_free(p); }
    void operator()(X509* p) const noexcept { X509_free(p); }
    void operator()(X509_NAME* p) const noexcept { X509_NAME_free(p); }
    void operator()(X509_STORE* p) const noexcept { X509_STORE_free(p); }
    void operator()(X509_STORE_CTX* p) const noexcept { X509_STORE_CTX_free(p); }
    void operator()(SSL_CTX* p) const noexcept { SSL_CTX_free(p); }
    void operator()(SSL* p) const noexcept { SSL_free(p); }
};
template <class T>
using openssl_ptr = std::unique_ptr<T, openssl_deleter>;

/// Returns an empty key unless the certificate holds an Ed25519 key.
inline public_key key_of(const X509* certificate) {
    const EVP_PKEY* key = certificate ? X509_get0_pubkey(certificate) : nullptr;
    if (!key || EVP_PKEY_get_id(key) != EVP_PKEY_ED25519) return {};
    public_key raw;
    std::size_t size = raw.bytes.size();
    if (EVP_PKEY_get_raw_public_key(key, raw.bytes.data(), &size) != 1 || size != raw.bytes.size()) return {};
    return raw;
}

/// The calls below take no input that could be invalid. They are assertions, which fail only without memory, or if
/// the configuration of OpenSSL leaves out Ed25519, X25519 or AES-GCM.
class tls_identity {
public:
    explicit tls_identity(const private_key& key) : context_(SSL_CTX_new(TLS_method())) {
        const openssl_ptr<EVP_PKEY> pair(
            EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, key.bytes.data(), key.bytes.size()));
        LOCKSTEP_ASSERT(context_ && pair);
        configure(context_.get());
        configure_for_keys(context_.get());
        const openssl_ptr<X509> certificate = certify(pair.get());
        LOCKSTEP_ASSERT(SSL_CTX_use_certificate(context_.get(), certificate.get()) == 1);
        LOCKSTEP_ASSERT(SSL_CTX_use_PrivateKey(context_.get(), pair.get()) == 1);
        key_ = key_of(certificate.get());
    }

    /// `chain` begins with the certificate of `key`. Returns null if OpenSSL refuses them, as it does a weak key. The
    /// identity trusts no peer until its context has a store of authorities.
    static std::shared_ptr<const tls_identity> of_chain(const std::vector<openssl_ptr<X509>>& chain, EVP_PKEY* key) {
        tls_identity made;
        SSL_CTX* const c = made.context();
        LOCKSTEP_ASSERT(c != nullptr);
        configure(c);
        configure_for_authorities(c);
        if (SSL_CTX_use_certificate(c, chain.front().get()) != 1 || SSL_CTX_use_PrivateKey(c, key) != 1) return nullptr;
        for (std::size_t i = 1; i < chain.size(); ++i)
            if (SSL_CTX_add1_chain_cert(c, chain[i].get()) != 1) return nullptr;
        return std::make_shared<const tls_identity>(std::move(made));
    }

    SSL_CTX* context() const noexcept { return context_.get(); }
    X509* certificate() const noexcept { return SSL_CTX_get0_certificate(context()); }
    /// Empty if the certificate is from an authority.
    const public_key& key() const noexcept { return key_; }

private:
    /// A stranger's certificates may take this much memory. Ours has about 200 bytes.
    static constexpr long certificate_bytes_max = 4096;
    /// The same for a chain from an authority, whose certificate may name hundreds of hosts.
    static constexpr long chain_bytes_max = 64 << 10;
    /// Keys and signatures of at least 112 bits: RSA with 2,048 bits, and no SHA-1.
    static constexpr int security_level = 2;

    tls_identity() : context_(SSL_CTX_new(TLS_method())) {}

    static void configure(SSL_CTX* c) {
        SSL_CTX_clear_options(c, SSL_OP_NO_TLSv1_3);  // set by `Protocol` in the machine's openssl.cnf
        LOCKSTEP_ASSERT(SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION) == 1);
        LOCKSTEP_ASSERT(SSL_CTX_set_max_proto_version(c, TLS1_3_VERSION) == 1);
        // Without resumption, every connection proves its key anew.
        LOCKSTEP_ASSERT(SSL_CTX_set_num_tickets(c, 0) == 1);
        SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
        SSL_CTX_set_mode(c, SSL_MODE_NO_AUTO_CHAIN);
        SSL_CTX_set_verify(c, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    }

    /// Ciphers and groups are those of the machine's openssl.cnf, where a company states its rules.
    static void configure_for_authorities(SSL_CTX* c) {
        SSL_CTX_set_security_level(c, std::max(SSL_CTX_get_security_level(c), security_level));
        SSL_CTX_set_max_cert_list(c, chain_bytes_max);
        // A dialler too proves that it is a host, which is what serverAuth says. Many authorities give nothing else.
        LOCKSTEP_ASSERT(SSL_CTX_set_purpose(c, X509_PURPOSE_SSL_SERVER) == 1);
        LOCKSTEP_ASSERT(SSL_CTX_set_trust(c, X509_TRUST_SSL_SERVER) == 1);
    }

    static void configure_for_keys(SSL_CTX* c) {
        // The machine's openssl.cnf is written for certificate authorities. A higher level there would refuse Ed25519.
        SSL_CTX_set_security_level(c, security_level);
        LOCKSTEP_ASSERT(SSL_CTX_set_ciphersuites(c, "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256") == 1);
        LOCKSTEP_ASSERT(SSL_CTX_set1_groups_list(c, "X25519") == 1);
        LOCKSTEP_ASSERT(SSL_CTX_set1_sigalgs_list(c, "ed25519") == 1);
        LOCKSTEP_ASSERT(SSL_CTX_set1_client_sigalgs_list(c, "ed25519") == 1);
        SSL_CTX_set_max_cert_list(c, certificate_bytes_max);
        SSL_CTX_set_cert_verify_callback(c, &has_usable_key, nullptr);
    }

    /// Replaces the check of the chain: names, dates and issuers mean nothing here. TLS still checks that the peer
    /// holds the private key, and the transport decides whether that key may talk.
    static int has_usable_key(X509_STORE_CTX* store, void*) {
        return key_of(X509_STORE_CTX_get0_cert(store)).empty() ? 0 : 1;
    }

    static openssl_ptr<X509> certify(EVP_PKEY* pair) {
        openssl_ptr<X509> certificate(X509_new());
        X509* x = certificate.get();
        LOCKSTEP_ASSERT(x != nullptr);
        const openssl_ptr<X509_NAME> name(X509_NAME_new());
        LOCKSTEP_ASSERT(name != nullptr);
        const auto* text = reinterpret_cast<const unsigned char*>("lockstep");
        LOCKSTEP_ASSERT(X509_NAME_add_entry_by_txt(name.get(), "CN", MBSTRING_ASC, text, -1, -1, 0) == 1);
        LOCKSTEP_ASSERT(X509_set_subject_name(x, name.get()) == 1);
        LOCKSTEP_ASSERT(X509_set_issuer_name(x, name.get()) == 1);
        LOCKSTEP_ASSERT(ASN1_INTEGER_set(X509_get_serialNumber(x), 1) == 1);
        LOCKSTEP_ASSERT(ASN1_TIME_set_string_X509(X509_getm_notBefore(x), "19700101000000Z") == 1);
        LOCKSTEP_ASSERT(ASN1_TIME_set_string_X509(X509_getm_notAfter(x), "99991231235959Z") == 1);
        LOCKSTEP_ASSERT(X509_set_pubkey(x, pair) == 1);
        LOCKSTEP_ASSERT(X509_sign(x, pair, nullptr) > 0);
        return certificate;
    }

    openssl_ptr<SSL_CTX> context_;
    public_key key_;
};

}  // namespace lockstep::detail
