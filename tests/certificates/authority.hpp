// A certificate authority for tests, which writes PEM files as a company's tools do.
#pragma once

#include <lockstep/base/certificate_files.hpp>
#include <lockstep/os/impl/tls_identity.hpp>

#include <openssl/pem.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

namespace lockstep::testing {

struct certificate_terms {
    std::string names{};  ///< the subjectAltName, such as "DNS:a.example,IP:::1"
    std::chrono::seconds ends_in = std::chrono::days(90);
    std::chrono::seconds begins_in = -std::chrono::days(2);
    std::string usage = "serverAuth";  ///< the extendedKeyUsage, if any
    std::string common_name = "a node";
    unsigned rsa_bits = 0;  ///< 0: a key on the curve P-256
};

/// A certificate and its key. Any of them can issue others.
class certified {
public:
    static certified authority(const std::string& name, std::chrono::seconds ends_in = std::chrono::days(3650)) {
        return {nullptr, {.ends_in = ends_in, .common_name = name}, true};
    }
    certified intermediate(std::chrono::seconds ends_in = std::chrono::days(90)) const {
        return {this, {.ends_in = ends_in, .common_name = "an intermediate"}, true};
    }
    certified issue(const certificate_terms& terms) const { return {this, terms, false}; }

    /// The certificate of an authority once more, with another end.
    std::string prolonged_pem(std::chrono::seconds ends_in) const {
        const lockstep::detail::openssl_ptr<X509> copy(X509_dup(certificate_.get()));
        X509_gmtime_adj(X509_getm_notAfter(copy.get()), ends_in.count());
        LOCKSTEP_ASSERT(X509_sign(copy.get(), key_.get(), EVP_sha256()) > 0);
        return written([&](BIO* to) { return PEM_write_bio_X509(to, copy.get()); });
    }

    std::string pem() const {
        return written([this](BIO* to) { return PEM_write_bio_X509(to, certificate_.get()); });
    }
    std::string key_pem(std::string passphrase = {}) const {
        return written([&](BIO* to) {
            const EVP_CIPHER* const cipher = passphrase.empty() ? nullptr : EVP_aes_128_cbc();
            return PEM_write_bio_PrivateKey(to, key_.get(), cipher, nullptr, 0, nullptr, passphrase.data());
        });
    }

private:
    certified(const certified* issuer, const certificate_terms& terms, bool is_authority)
        : key_(terms.rsa_bits == 0 ? EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")
                                   : EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{terms.rsa_bits})),
          certificate_(X509_new()) {
        if (!issuer) issuer = this;
        X509* const x = certificate_.get();
        const auto* const name = reinterpret_cast<const unsigned char*>(terms.common_name.c_str());
        X509_set_version(x, X509_VERSION_3);
        X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC, name, -1, -1, 0);
        X509_set_issuer_name(x, X509_get_subject_name(issuer->certificate_.get()));
        X509_gmtime_adj(X509_getm_notBefore(x), terms.begins_in.count());
        X509_gmtime_adj(X509_getm_notAfter(x), terms.ends_in.count());
        X509_set_pubkey(x, key_.get());
        extend(NID_basic_constraints, is_authority ? "CA:TRUE" : "CA:FALSE");
        extend(NID_subject_alt_name, terms.names);
        if (!is_authority) extend(NID_ext_key_usage, terms.usage);
        LOCKSTEP_ASSERT(X509_sign(x, issuer->key_.get(), EVP_sha256()) > 0);
    }

    void extend(int kind, const std::string& value) {
        if (value.empty()) return;
        X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, kind, value.c_str());
        LOCKSTEP_ASSERT(extension != nullptr && X509_add_ext(certificate_.get(), extension, -1) == 1);
        X509_EXTENSION_free(extension);
    }

    template <class Write>
    static std::string written(Write write) {
        const lockstep::detail::openssl_ptr<BIO> to(BIO_new(BIO_s_mem()));
        LOCKSTEP_ASSERT(write(to.get()) == 1);
        std::string text(BIO_ctrl_pending(to.get()), '\0');
        BIO_read(to.get(), text.data(), static_cast<int>(text.size()));
        return text;
    }

    lockstep::detail::openssl_ptr<EVP_PKEY> key_;
    lockstep::detail::openssl_ptr<X509> certificate_;
};

inline void write_pem(const std::string& path, const std::string& text) { std::ofstream(path) << text; }

inline certificate_files files_in(const std::string& directory) {
    return {directory + "/ca.crt", directory + "/tls.crt", directory + "/tls.key"};
}

/// `intermediates` follow the certificate in its file.
inline certificate_files install(const std::string& directory, const std::string& authorities, const certified& own,
                                 const std::string& intermediates = {}) {
    std::filesystem::create_directories(directory);
    certificate_files files = files_in(directory);
    write_pem(files.authority, authorities);
    write_pem(files.certificate, own.pem() + intermediates);
    write_pem(files.key, own.key_pem());
    return files;
}

inline std::string ip_of(const std::string& address) { return address.substr(0, address.rfind(':')); }

}  // namespace lockstep::testing
