// Moves bytes between a TCP stream, a TLS session and the owner of a tls_stream. A clear connection passes its calls
// straight to the TCP stream.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/os/asio_streams.hpp>
#include <lockstep/os/impl/tls_session.hpp>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Must be owned by a shared_ptr. It is clear unless accept() or dial() is its first call.
class tls_connection : public std::enable_shared_from_this<tls_connection> {
public:
    tls_connection(asio_runtime& rt, std::shared_ptr<asio_stream> tcp, std::uint64_t records_per_key)
        : runtime_(rt), tcp_(std::move(tcp)), records_per_key_(records_per_key) {}

    /// The dialler's first bytes decide whether the connection is encrypted. Writes wait until then.
    void accept(std::shared_ptr<const tls_identity> identity) {
        phase_ = phase::undecided;
        identity_ = std::move(identity);
        receive();
    }

    /// Calls `done` when the handshake has ended, never inside this call.
    void dial(const tls_identity& identity, unique_function<void(error_code)> done) {
        phase_ = phase::handshake;
        session_.emplace(identity, tls_role::dialler, records_per_key_);
        dialled_ = std::move(done);
        advance_later();
    }

    void read(std::span<std::byte> into, unique_function<void(result<std::size_t>)> done) {
        if (phase_ == phase::closed) return;
        if (phase_ == phase::clear && peeked_.empty()) return tcp_->read(into, std::move(done));
        LOCKSTEP_ASSERT(!into.empty() && !read_done_);
        into_ = into;
        read_done_ = std::move(done);
        if (phase_ == phase::secure && !error_ && !session_->has_input()) receive();
        else advance_later();
    }

    void write(std::vector<shared_bytes> buffers, unique_function<void(error_code)> done) {
        if (phase_ == phase::closed) return;
        if (phase_ == phase::clear) return tcp_->write(std::move(buffers), std::move(done));
        LOCKSTEP_ASSERT(!written_);
        for (shared_bytes& b : buffers)
            if (!b.empty()) outgoing_.push_back(std::move(b));
        written_ = std::move(done);
        if (phase_ == phase::secure) send();
        else advance_later();
    }

    void close() {
        phase_ = phase::closed;
        tcp_->close();
        outgoing_.clear();
        dialled_ = nullptr;
        read_done_ = nullptr;
        written_ = nullptr;
    }

    const public_key& peer_key() const noexcept { return peer_key_; }
    /// Null unless the peer has shown a valid certificate of an authority.
    X509* peer_certificate() const noexcept { return peer_certificate_; }
    bool has_received() const noexcept { return has_received_; }

private:
    enum class phase { clear, undecided, handshake, secure, failed, closed };

    /// A stranger gets a small buffer. It grows while reads fill it.
    static constexpr std::size_t input_bytes_min = 4 * 1024;
    static constexpr std::size_t input_bytes_max = 256 * 1024;
    /// Plain bytes that are encrypted for one write to the socket.
    static constexpr std::size_t piece_bytes = 256 * 1024;

    void advance_later() {
        runtime_.post([weak = weak_from_this()] {
            if (const auto self = weak.lock()) self->advance();
        });
    }

    /// Does all that the received bytes allow. Each step may call the owner, who may close the connection.
    void advance() {
        if (phase_ == phase::undecided) decide();
        if (phase_ == phase::handshake) shake_hands();
        if (phase_ == phase::secure && read_done_) decrypt();
        if (phase_ == phase::clear && read_done_) hand_over_peeked();
        if (phase_ == phase::failed) report_failure();
    }

    void fail(error_code error) {
        phase_ = phase::failed;
        error_ = error;
    }

    void report_failure() {
        const bool is_of_tls = error_ == errc::corrupt || error_.category() == certificate_errors();
        if (dialled_) std::exchange(dialled_, nullptr)(is_of_tls ? error_ : error_code(errc::end_of_stream));
        if (read_done_) std::exchange(read_done_, nullptr)(error_);
        if (written_) std::exchange(written_, nullptr)(errc::connection_lost);
    }

    // --- receiving ---

    void receive() {
        if (std::exchange(receiving_, true)) return;
        if (input_was_full_ && input_.size() < input_bytes_max) input_.resize(input_.size() * 4);
        if (input_.empty()) input_.resize(input_bytes_min);
        // The TCP stream drops its callbacks when this object closes or destroys it.
        tcp_->read(std::span(input_).subspan(peeked_.size()), [this](result<std::size_t> count) {
            const auto self = shared_from_this();
            receiving_ = false;
            if (count) received(*count);
            else if (phase_ == phase::secure) error_ = count.error();
            else if (phase_ != phase::failed) fail(count.error());
            advance();
        });
    }

    void received(std::size_t count) {
        has_received_ = true;
        input_was_full_ = count == input_.size();
        const byte_view bytes = byte_view(input_).first(peeked_.size() + count);
        if (phase_ == phase::undecided) peeked_ = bytes;
        else session_->feed(bytes);
    }

    void decide() {
        if (starts_like_tls(peeked_)) {
            phase_ = phase::handshake;
            session_.emplace(*identity_, tls_role::acceptor, records_per_key_);
            session_->feed(std::exchange(peeked_, {}));
        } else if (peeked_.empty() || (peeked_.size() == 1 && peeked_[0] == tls_prefix[0])) {
            receive();
        } else {
            phase_ = phase::clear;
            if (written_) tcp_->write({outgoing_.begin(), outgoing_.end()}, std::exchange(written_, nullptr));
            outgoing_.clear();
        }
    }

    void hand_over_peeked() {
        const std::size_t count = std::min(into_.size(), peeked_.size());
        std::copy_n(peeked_.begin(), count, into_.begin());
        peeked_ = peeked_.subspan(count);
        std::exchange(read_done_, nullptr)(count);
    }

    void shake_hands() {
        const result<tls_progress> progress = session_->shake_hands();
        if (!progress) {
            fail(progress.error());
        } else if (*progress == tls_progress::needs_input) {
            receive();
        } else {
            phase_ = phase::secure;
            peer_key_ = session_->peer_key();
            peer_certificate_ = session_->peer_certificate();
        }
        send();
        if (phase_ == phase::secure && dialled_) std::exchange(dialled_, nullptr)(error_code());
    }

    void decrypt() {
        if (error_) return std::exchange(read_done_, nullptr)(error_);
        const result<std::size_t> count = session_->decrypt(into_);
        if (!count) fail(count.error());
        else if (*count == 0) receive();
        else std::exchange(read_done_, nullptr)(*count);
    }

    // --- sending ---

    /// Sends the session's own messages, and the next piece of the owner's write.
    void send() {
        if (sending_) return;
        const bool for_owner = phase_ == phase::secure && written_;
        if (for_owner && !session_->encrypt(outgoing_, piece_bytes)) {
            fail(errc::connection_lost);
            return advance_later();
        }
        byte_buffer ciphertext = session_->take_output();
        if (ciphertext.empty() && !for_owner) return;
        sending_ = true;
        const bool last = for_owner && outgoing_.empty();
        tcp_->write({shared_bytes(std::move(ciphertext))}, [this, last](error_code error) {
            const auto self = shared_from_this();
            sending_ = false;
            if (!error && !last) return send();
            outgoing_.clear();
            if (written_) std::exchange(written_, nullptr)(error);
        });
    }

    asio_runtime& runtime_;
    std::shared_ptr<asio_stream> tcp_;
    std::uint64_t records_per_key_;
    phase phase_ = phase::clear;
    std::shared_ptr<const tls_identity> identity_;  ///< of an accepted connection
    std::optional<tls_session> session_;
    unique_function<void(error_code)> dialled_;
    public_key peer_key_;
    X509* peer_certificate_ = nullptr;  ///< owned by the session
    error_code error_;                  ///< why no more bytes can be read

    byte_buffer input_;
    byte_view peeked_;  ///< the first bytes of an accepted connection, in input_, until they are passed on
    bool input_was_full_ = false;
    bool receiving_ = false;
    bool has_received_ = false;
    std::span<std::byte> into_;
    unique_function<void(result<std::size_t>)> read_done_;

    std::deque<shared_bytes> outgoing_;  ///< the part of the owner's write that is not encrypted yet
    bool sending_ = false;
    unique_function<void(error_code)> written_;
};

}  // namespace lockstep::detail
