// Reads and parses the PEM files of certificates and keys. Each fault names its file.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/os/descriptor.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/impl/tls_identity.hpp>

#include <openssl/err.h>
#include <openssl/pem.h>

#include <array>
#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include <fcntl.h>
#include <unistd.h>

namespace lockstep::detail {

struct pem_file {
    /// Four times the bundle of all public authorities.
    static constexpr std::size_t bytes_max = 1 << 20;

    std::string path;
    std::string text;
    error_code error;
    friend bool operator==(const pem_file&, const pem_file&) = default;
};

/// Follows symlinks, as in a secret of Kubernetes. Does not wait for the writer of a named pipe.
inline pem_file read_pem_file(const std::string& path) {
    const os::descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
    if (!file) return {path, {}, os::file_error(errno)};
    std::string text;
    std::array<char, 4096> piece{};
    while (text.size() <= pem_file::bytes_max) {
        const auto count = ::read(file.get(), piece.data(), piece.size());
        if (count == 0) return {path, std::move(text), {}};
        if (count > 0) text.append(piece.data(), static_cast<std::size_t>(count));
        else if (errno != EINTR) return {path, {}, os::file_error(errno)};
    }
    return {path, {}, errc::too_large};
}

/// Either a value or a fault.
template <class Value>
struct from_pem {
    Value value{};
    certificate_fault fault{};
};

inline certificate_fault unreadable_pem(const pem_file& file) {
    return {file.error, file.path + ": " + file.error.message()};
}

inline openssl_ptr<BIO> reader_of(const pem_file& file) {
    openssl_ptr<BIO> reader(BIO_new_mem_buf(file.text.data(), static_cast<int>(file.text.size())));
    LOCKSTEP_ASSERT(reader != nullptr);
    return reader;
}

/// Without this callback, OpenSSL would ask on the terminal. `was_asked` points to a bool.
inline int refuse_passphrase(char*, int, int, void* was_asked) noexcept {
    *static_cast<bool*>(was_asked) = true;
    return -1;
}

/// Skips blocks of other kinds, so one file may hold both certificate and key.
inline from_pem<std::vector<openssl_ptr<X509>>> parse_certificates(const pem_file& file) {
    if (file.error) return {{}, unreadable_pem(file)};
    const openssl_ptr<BIO> reader = reader_of(file);
    std::vector<openssl_ptr<X509>> all;
    bool was_asked = false;
    while (X509* const next = PEM_read_bio_X509_AUX(reader.get(), nullptr, &refuse_passphrase, &was_asked))
        all.emplace_back(next);
    const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    if (!is_at_end) return {{}, {errc::invalid_argument, file.path + " holds a damaged or incomplete certificate"}};
    if (all.empty()) return {{}, {errc::invalid_argument, file.path + " holds no certificate in PEM format"}};
    return {std::move(all), {}};
}

inline from_pem<openssl_ptr<EVP_PKEY>> parse_key(const pem_file& file) {
    if (file.error) return {{}, unreadable_pem(file)};
    bool was_asked = false;
    openssl_ptr<EVP_PKEY> key(PEM_read_bio_PrivateKey(reader_of(file).get(), nullptr, &refuse_passphrase, &was_asked));
    if (key) return {std::move(key), {}};
    if (!was_asked) return {{}, {errc::invalid_argument, file.path + " holds no private key in PEM format"}};
    return {{}, {errc::invalid_argument, "the key " + file.path + " has a passphrase: remove it with `openssl pkey`"}};
}

inline from_pem<std::shared_ptr<const tls_identity>> parse_identity(const pem_file& certificate, const pem_file& key) {
    const auto chain = parse_certificates(certificate);
    if (chain.fault.code) return {{}, chain.fault};
    const auto pair = parse_key(key);
    if (pair.fault.code) return {{}, pair.fault};
    if (X509_check_private_key(chain.value.front().get(), pair.value.get()) != 1)
        return {{},
                {errc::invalid_argument, "the key " + key.path + " does not fit the certificate " + certificate.path}};
    if (auto identity = tls_identity::of_chain(chain.value, pair.value.get())) return {std::move(identity), {}};
    const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
    return {{},
            {errc::invalid_argument,
             "OpenSSL refuses the certificate " + certificate.path + ": " + (reason ? reason : "no reason is given")}};
}

}  // namespace lockstep::detail
