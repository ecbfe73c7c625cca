// How OpenSSL judges a certificate of a company: its chain, its dates and its host. Also puts the verdict into words.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/os/impl/tls_identity.hpp>

#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <string>
#include <tuple>
#include <vector>

namespace lockstep::detail {

/// The values are OpenSSL's X509_V_ERR_*. A message continues the words "the certificate".
class certificate_category final : public boost::system::error_category {
public:
    /// OpenSSL has one error for the dates of all certificates of a chain. These two are none of its values.
    static constexpr int issuer_has_expired = 1001;
    static constexpr int issuer_not_yet_valid = 1002;

    /// The id is random, as that of errc_category.
    constexpr certificate_category() noexcept : error_category(0x5e17'c0a3'92d4'7b68) {}
    const char* name() const noexcept override { return "lockstep.certificate"; }
    std::string message(int value) const override {
        switch (value) {
            case X509_V_ERR_CERT_HAS_EXPIRED: return "has expired";
            case X509_V_ERR_CERT_NOT_YET_VALID: return "is not valid yet: check the clocks";
            case issuer_has_expired: return "has an issuer whose certificate has expired";
            case issuer_not_yet_valid: return "has an issuer whose certificate is not valid yet: check the clocks";
            case X509_V_ERR_INVALID_PURPOSE: return "is not meant for a server: it needs the key usage serverAuth";
            case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
            case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
            case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
            case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
            case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
                return "is not from a trusted authority, or an intermediate certificate is missing";
            default: return std::string("is not valid: ") + X509_verify_cert_error_string(value);
        }
    }
};

inline const boost::system::error_category& certificate_errors() noexcept {
    static const certificate_category category;
    return category;
}

/// A callback of the verification. It changes only the error, never the verdict.
inline int blame_issuer(int is_valid, X509_STORE_CTX* check) noexcept {
    if (is_valid != 0 || X509_STORE_CTX_get_error_depth(check) == 0) return is_valid;
    const int error = X509_STORE_CTX_get_error(check);
    if (error == X509_V_ERR_CERT_HAS_EXPIRED) X509_STORE_CTX_set_error(check, certificate_category::issuer_has_expired);
    if (error == X509_V_ERR_CERT_NOT_YET_VALID)
        X509_STORE_CTX_set_error(check, certificate_category::issuer_not_yet_valid);
    return is_valid;
}

/// Trusts each of `authorities`, even one that is not a root. The machine's own authorities do not count.
inline openssl_ptr<X509_STORE> trust(const std::vector<openssl_ptr<X509>>& authorities) {
    openssl_ptr<X509_STORE> store(X509_STORE_new());
    LOCKSTEP_ASSERT(store != nullptr);
    for (const auto& authority : authorities) LOCKSTEP_ASSERT(X509_STORE_add_cert(store.get(), authority.get()) == 1);
    LOCKSTEP_ASSERT(X509_STORE_set_flags(store.get(), X509_V_FLAG_PARTIAL_CHAIN) == 1);
    X509_STORE_set_verify_cb(store.get(), &blame_issuer);
    return store;
}

/// Prepares the check that a peer which trusts `authorities` makes of `own`.
inline openssl_ptr<X509_STORE_CTX> peers_check(const tls_identity& own, X509_STORE* authorities) {
    STACK_OF(X509)* intermediates = nullptr;
    SSL_CTX_get0_chain_certs(own.context(), static_cast<void*>(&intermediates));
    openssl_ptr<X509_STORE_CTX> check(X509_STORE_CTX_new());
    LOCKSTEP_ASSERT(check && X509_STORE_CTX_init(check.get(), authorities, own.certificate(), intermediates) == 1);
    X509_VERIFY_PARAM* const rules = X509_STORE_CTX_get0_param(check.get());
    LOCKSTEP_ASSERT(X509_VERIFY_PARAM_set1(rules, SSL_CTX_get0_param(own.context())) == 1);
    X509_VERIFY_PARAM_set_auth_level(rules, SSL_CTX_get_security_level(own.context()));
    return check;
}

/// The error with which a peer that trusts `authorities` would refuse `own` now.
inline error_code verify_own(const tls_identity& own, X509_STORE* authorities) {
    const auto check = peers_check(own, authorities);
    if (X509_verify_cert(check.get()) == 1) return {};
    return {X509_STORE_CTX_get_error(check.get()), certificate_errors()};
}

inline std::time_t end_of(const X509* certificate) {
    std::tm end{};
    ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end);
    return ::timegm(&end);
}

/// The earliest end in the chain that a finished check has built, even if it has failed.
inline std::time_t end_of_chain(const X509_STORE_CTX* check) {
    std::time_t end = end_of(X509_STORE_CTX_get0_cert(check));
    const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check);
    for (int i = 0; i < sk_X509_num(chain); ++i) end = std::min(end, end_of(sk_X509_value(chain, i)));
    return end;
}

/// Until when a peer that trusts `authorities` accepts `own`. An issuer that was renewed may be listed twice, so
/// another chain can take over when the present one ends.
inline std::time_t valid_until(const tls_identity& own, X509_STORE* authorities) {
    auto check = peers_check(own, authorities);
    std::ignore = X509_verify_cert(check.get());
    for (;;) {
        const std::time_t end = end_of_chain(check.get());
        check = peers_check(own, authorities);
        X509_STORE_CTX_set_time(check.get(), 0, end + 1);
        if (X509_verify_cert(check.get()) != 1 || end_of_chain(check.get()) <= end) return end;
    }
}

/// Only subjectAltName counts. A common name is free text, which an authority need not have checked as a host.
inline bool names_host(X509* certificate, std::string host) {
    host = host.substr(0, host.find('%'));  // the zone of an IPv6 address
    constexpr int is_no_ip_address = -2;
    if (const int found = X509_check_ip_asc(certificate, host.c_str(), 0); found != is_no_ip_address) return found == 1;
    if (host.ends_with('.')) host.pop_back();
    if (host.empty() || host.starts_with('.')) return false;  // OpenSSL would take any name below it
    constexpr unsigned flags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
    return X509_check_host(certificate, host.data(), host.size(), flags, nullptr) == 1;
}

/// Whether the subjectAltNames of two certificates have a host in common.
inline bool share_a_host(const X509* one, const X509* other) {
    const auto names_of = [](const X509* certificate) {
        void* const names = X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr);
        return openssl_ptr<GENERAL_NAMES>(static_cast<GENERAL_NAMES*>(names));
    };
    const auto ones = names_of(one);
    const auto others = names_of(other);
    for (int i = 0; i < sk_GENERAL_NAME_num(ones.get()); ++i) {
        GENERAL_NAME* const name = sk_GENERAL_NAME_value(ones.get(), i);
        if (name->type != GEN_DNS && name->type != GEN_IPADD) continue;
        for (int k = 0; k < sk_GENERAL_NAME_num(others.get()); ++k)
            if (GENERAL_NAME_cmp(name, sk_GENERAL_NAME_value(others.get(), k)) == 0) return true;
    }
    return false;
}

}  // namespace lockstep::detail
