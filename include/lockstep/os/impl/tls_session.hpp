// One end of a TLS connection, between plain bytes and buffers of ciphertext. No I/O.
//
// Asio's ssl::stream makes a system call for each record of 16 KiB. With buffers of its own, a connection reads and
// writes many records at once.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/os/impl/tls_identity.hpp>
#include <lockstep/os/impl/tls_verification.hpp>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

namespace lockstep::detail {

enum class tls_role { dialler, acceptor };
enum class tls_progress { needs_input, done };

/// Every error ends the session. It is `corrupt`, unless an end refuses the other's certificate from an authority: that
/// end gets one of certificate_errors(), and a refused dialler gets `permission_denied` when it reads.
class tls_session {
public:
    tls_session(const tls_identity& identity, tls_role role, std::uint64_t records_per_key)
        : ssl_(SSL_new(identity.context())), records_per_key_(records_per_key), has_authority_(identity.key().empty()) {
        BIO* buffers = BIO_new(buffer_method());
        LOCKSTEP_ASSERT(ssl_ && buffers != nullptr);
        BIO_set_data(buffers, this);
        BIO_set_init(buffers, 1);
        SSL_set_bio(ssl_.get(), buffers, buffers);
        if (role == tls_role::dialler) SSL_set_connect_state(ssl_.get());
        else SSL_set_accept_state(ssl_.get());
    }
    tls_session(const tls_session&) = delete;
    tls_session& operator=(const tls_session&) = delete;

    /// Takes received bytes. They must stay valid while has_input(). Precondition: not has_input().
    void feed(byte_view ciphertext) noexcept { input_ = ciphertext; }
    bool has_input() const { return !input_.empty() || SSL_pending(ssl_.get()) > 0; }
    /// Returns the bytes to send.
    byte_buffer take_output() { return std::exchange(output_, {}); }

    result<tls_progress> shake_hands() {
        ERR_clear_error();
        const int status = SSL_do_handshake(ssl_.get());
        if (status == 1) return tls_progress::done;
        if (SSL_get_error(ssl_.get(), status) == SSL_ERROR_WANT_READ) return tls_progress::needs_input;
        const auto verdict = static_cast<int>(SSL_get_verify_result(ssl_.get()));
        return has_authority_ && verdict != X509_V_OK ? failure({verdict, certificate_errors()}) : failure();
    }
    // What the peer has proven; one of the two is empty. Precondition: the handshake has succeeded.
    public_key peer_key() const {
        return has_authority_ ? public_key{} : key_of(SSL_get0_peer_certificate(ssl_.get()));
    }
    X509* peer_certificate() const { return has_authority_ ? SSL_get0_peer_certificate(ssl_.get()) : nullptr; }

    /// Decrypts as much as fits. Returns 0 if it needs more input.
    result<std::size_t> decrypt(std::span<std::byte> into) {
        std::size_t total = 0;
        while (total < into.size() && has_input()) {
            std::size_t count = 0;
            if (SSL_read_ex(ssl_.get(), into.data() + total, into.size() - total, &count) != 1) {
                // SSL_get_error() would need an empty error queue, and clearing that for each record is slow.
                if (!SSL_want_read(ssl_.get()) || !input_.empty()) return read_failure();
                break;
            }
            total += count;
        }
        return total;
    }

    /// Removes up to `bytes_max` bytes from the front of `plain`, and encrypts them. Small buffers share a record.
    result<> encrypt(std::deque<shared_bytes>& plain, std::size_t bytes_max) {
        std::size_t left = 0;
        for (auto b = plain.begin(); b != plain.end() && left < bytes_max; ++b) left += b->size();
        left = std::min(left, bytes_max);
        output_.reserve(output_.size() + left + (left / record_bytes + 1) * record_overhead);
        while (left > 0) {
            const std::size_t size = std::min(left, record_bytes);
            if (plain.front().size() >= size) {
                LOCKSTEP_TRY(write_record(plain.front().view().first(size)));
                consume(plain, size);
            } else {
                LOCKSTEP_TRY(write_record(join(plain, size)));
            }
            left -= size;
        }
        return {};
    }

private:
    static constexpr std::size_t record_bytes = SSL3_RT_MAX_PLAIN_LENGTH;
    static constexpr std::size_t record_overhead = 5 + 1 + 16;  ///< header, type and authentication tag

    /// The error queue belongs to the thread, so it must not keep this session's errors.
    static error_code failure(error_code error = errc::corrupt) {
        ERR_clear_error();
        return error;
    }
    /// In TLS 1.3, the dialler's handshake ends before its certificate is checked. A refusal arrives as an alert.
    error_code read_failure() const {
        const int reason = ERR_GET_REASON(ERR_peek_last_error());
        const bool is_alert = reason > SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + UINT8_MAX;
        return has_authority_ && is_alert ? failure(errc::permission_denied) : failure();
    }

    static void consume(std::deque<shared_bytes>& plain, std::size_t count) {
        shared_bytes& first = plain.front();
        if (count == first.size()) plain.pop_front();
        else first = first.slice(count, first.size() - count);
    }

    byte_view join(std::deque<shared_bytes>& plain, std::size_t size) {
        joined_.clear();
        while (joined_.size() < size) {
            const byte_view part = plain.front().view().first(std::min(plain.front().size(), size - joined_.size()));
            joined_.append_range(part);
            consume(plain, part.size());
        }
        return joined_;
    }

    result<> write_record(byte_view bytes) {
        if (++records_ > records_per_key_) {
            records_ = 1;
            if (SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED) != 1) return failure();
        }
        std::size_t written = 0;
        if (SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &written) != 1) return failure();
        return {};
    }

    // --- OpenSSL's view of input_ and output_ ---

    static const BIO_METHOD* buffer_method() {
        static const BIO_METHOD* const method = [] {
            BIO_METHOD* m = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "lockstep buffers");
            LOCKSTEP_ASSERT(m != nullptr);
            BIO_meth_set_read_ex(m, &read_input);
            BIO_meth_set_write_ex(m, &write_output);
            BIO_meth_set_ctrl(m, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
            return m;
        }();
        return method;
    }

    static int read_input(BIO* bio, char* into, std::size_t size, std::size_t* count) noexcept {
        byte_view& input = static_cast<tls_session*>(BIO_get_data(bio))->input_;
        BIO_clear_retry_flags(bio);
        *count = std::min(size, input.size());
        if (*count == 0) {
            BIO_set_retry_read(bio);
            return 0;
        }
        std::memcpy(into, input.data(), *count);
        input = input.subspan(*count);
        return 1;
    }

    static int write_output(BIO* bio, const char* from, std::size_t size, std::size_t* count) noexcept {
        byte_buffer& output = static_cast<tls_session*>(BIO_get_data(bio))->output_;
        const byte_view bytes = as_bytes({from, size});
        output.append_range(bytes);
        *count = size;
        return 1;
    }

    byte_view input_;
    byte_buffer output_;
    byte_buffer joined_;  ///< the plain bytes of a record that spans several buffers
    openssl_ptr<SSL> ssl_;
    std::uint64_t records_per_key_;
    bool has_authority_;
    std::uint64_t records_ = 0;  ///< written with the current traffic key
};

}  // namespace lockstep::detail
