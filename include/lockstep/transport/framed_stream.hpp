// Sends and receives frames over one byte stream. It knows nothing about peers or time limits.
#pragma once

#include <lockstep/base/keys.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/transport/frame.hpp>

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep::framing {

/// Whether the error means that the received bytes were not a valid frame.
inline bool is_malformed(const error_code& error) {
    return error == errc::corrupt || error == errc::too_large || error == errc::newer_format;
}

/// A framed_stream must be owned by a shared_ptr. The owner may release it at any time, even in a callback. There are
/// no callbacks after close(). `Stream` is the `stream` type of a byte_streams. Runs on the event loop.
template <class Stream>
class framed_stream : public std::enable_shared_from_this<framed_stream<Stream>> {
public:
    struct callbacks {
        unique_function<void(std::size_t bytes)> received;  ///< called before the frames in these bytes are delivered
        unique_function<void(frame)> arrived;
        /// Part of a batch was written. The batch is complete once writing() returns false.
        unique_function<void(std::size_t bytes)> written;
        /// A read or write failed, or an invalid frame arrived. The stream is already closed.
        unique_function<void(error_code)> broken;
    };

    framed_stream(std::shared_ptr<Stream> stream, std::size_t payload_max)
        : stream_(std::move(stream)), reader_(payload_max) {}
    ~framed_stream() { close(); }
    framed_stream(const framed_stream&) = delete;
    framed_stream& operator=(const framed_stream&) = delete;

    void start(callbacks c) {
        callbacks_ = std::move(c);
        read();
    }

    void set_payload_max(std::size_t bytes) noexcept { reader_.set_payload_max(bytes); }
    bool writing() const noexcept { return writing_; }
    bool closed() const noexcept { return stream_ == nullptr; }
    bool is_within_frame() const noexcept { return reader_.is_within_frame(); }
    /// After `broken`: whether the other end began a TLS handshake, which this stream does not speak.
    bool met_tls() const noexcept { return reader_.met_tls(); }
    /// The key that the other end has proven; empty on a clear stream. Precondition: not closed(), and a frame arrived.
    public_key peer_key() const {
        if constexpr (requires(const Stream& s) { public_key(s.peer_key()); }) return stream_->peer_key();
        else return {};
    }
    /// Precondition: not closed().
    const Stream& inner() const noexcept { return *stream_; }
    /// Whether any byte has arrived, also one of the stream's own handshake if the stream can tell.
    bool has_received() const {
        if constexpr (requires(const Stream& s) { bool(s.has_received()); })
            return received_ || (!closed() && stream_->has_received());
        else return received_;
    }

    /// Is asked before each piece of a batch, with the bytes that are left. It answers, now or later, how many may go.
    using pacer = unique_function<void(std::size_t, unique_function<void(std::size_t)>)>;

    /// Precondition: not writing(), and the batch is not empty.
    void write(batch b, pacer pace = {}) {
        LOCKSTEP_ASSERT(!writing_ && !b.empty());
        if (closed()) return;
        outgoing_bytes_ = b.bytes();
        for (auto& part : b.take()) outgoing_.push_back(std::move(part));
        pace_ = std::move(pace);
        writing_ = true;
        write_next();
    }

    void close() {
        if (const auto stream = std::exchange(stream_, nullptr)) stream->close();
    }

private:
    /// Long frames are written in pieces of this size, so that progress is visible on slow links.
    static constexpr std::size_t piece_bytes = 256 * 1024;

    void write_next() {
        if (!pace_) return write_some(piece_bytes);
        pace_(std::min(outgoing_bytes_, piece_bytes), [weak = this->weak_from_this()](std::size_t allowed) {
            if (const auto self = weak.lock(); self && !self->closed()) self->write_some(allowed);
        });
    }

    void write_some(std::size_t bytes_max) {
        std::vector<shared_bytes> piece;
        std::size_t bytes = 0;
        while (!outgoing_.empty() && bytes < bytes_max) {
            shared_bytes& next = outgoing_.front();
            const std::size_t part = std::min(next.size(), bytes_max - bytes);
            piece.push_back(next.slice(0, part));
            bytes += part;
            if (part < next.size()) next = next.slice(part, next.size() - part);
            else outgoing_.pop_front();
        }
        outgoing_bytes_ -= bytes;
        stream_->write(std::move(piece), [weak = this->weak_from_this(), bytes](error_code error) {
            const auto self = weak.lock();
            if (!self || self->closed()) return;
            if (error) return self->fail(error);
            self->writing_ = !self->outgoing_.empty();
            if (self->writing_) self->write_next();
            self->callbacks_.written(bytes);
        });
    }

    void read() {
        stream_->read(reader_.space(), [weak = this->weak_from_this()](result<std::size_t> count) {
            const auto self = weak.lock();
            if (!self || self->closed()) return;
            if (!count) self->fail(count.error());
            else self->take(*count);
        });
    }

    void take(std::size_t count) {
        received_ = true;
        reader_.filled(count);
        callbacks_.received(count);
        while (!closed()) {
            auto next = reader_.next();
            if (!next) return fail(next.error());
            if (!*next) return read();
            callbacks_.arrived(std::move(**next));
        }
    }

    void fail(error_code error) {
        close();
        callbacks_.broken(error);
    }

    std::shared_ptr<Stream> stream_;
    frame_reader reader_;
    callbacks callbacks_;
    std::deque<shared_bytes> outgoing_;  ///< the rest of the batch, after the piece that is being written
    std::size_t outgoing_bytes_ = 0;
    pacer pace_;  ///< of the batch
    bool writing_ = false;
    bool received_ = false;
};

}  // namespace lockstep::framing
