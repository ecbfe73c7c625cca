// Encodes frames in batches, and decodes them from bytes that arrive in pieces of any size. No I/O. Format:
// docs/internals/formats/frames.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/secure_streams.hpp>

#include <array>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::framing {

inline constexpr std::uint8_t format_version = 1;
inline constexpr std::size_t header_bytes = 16;

enum class frame_type : std::uint8_t {
    hello = 1,
    welcome = 2,
    refusal = 3,
    data = 4,
    ping = 5,
    pong = 6,
    join_request = 7,
    join_answer = 8,
};

struct frame {
    frame_type type = frame_type::data;
    shared_bytes payload;
};

using header = std::array<std::byte, header_bytes>;

/// Precondition: the payload is shorter than 4 GiB.
LOCKSTEP_DECL header make_header(frame_type type, byte_view payload);

/// Collects frames for one gather write. Headers and small payloads share a buffer; large payloads are not copied.
class batch {
public:
    LOCKSTEP_DECL void add(frame_type type, const shared_bytes& payload = {});
    /// Total size of the collected frames with their headers.
    std::size_t bytes() const noexcept { return bytes_; }
    bool empty() const noexcept { return bytes_ == 0; }
    /// Returns the buffers to write, and clears the batch.
    LOCKSTEP_DECL std::vector<shared_bytes> take();

private:
    static constexpr std::size_t copied_max = 2048;
    LOCKSTEP_DECL void flush();

    std::vector<shared_bytes> buffers_;
    byte_buffer small_;
    std::size_t bytes_ = 0;
};

/// Decodes frames from a stream. Read bytes into space(), report their number with filled(), then call next() until it
/// returns nothing. After an error the stream cannot be used any more, as the next frame cannot be located.
class frame_reader {
public:
    /// A payload longer than `payload_max` is an error, and no memory is allocated for it.
    explicit frame_reader(std::size_t payload_max) : payload_max_(payload_max) {}
    void set_payload_max(std::size_t bytes) noexcept { payload_max_ = bytes; }

    /// The buffer for the next read: never empty, and valid until filled(). Precondition: next() has returned nothing.
    LOCKSTEP_DECL std::span<std::byte> space();
    LOCKSTEP_DECL void filled(std::size_t count);
    /// Returns the next frame if it is complete. Errors: corrupt, too_large, newer_format.
    LOCKSTEP_DECL result<std::optional<frame>> next();
    /// Whether the header of a frame has arrived, and its payload has not.
    bool is_within_frame() const noexcept { return in_frame_; }
    /// After an error: whether the invalid header is the start of a TLS handshake.
    bool met_tls() const noexcept { return starts_like_tls(header_); }

private:
    /// Payloads up to this size are copied out of the read buffer, so that a small frame does not keep all 64 KiB
    /// alive. Longer ones are read into their own buffer, which becomes the payload.
    static constexpr std::size_t copied_max = 16 * 1024;
    static constexpr std::size_t buffer_bytes = 64 * 1024;
    static constexpr std::size_t growth_bytes = 256 * 1024;
    /// The memory reserved on the word of a header. A longer payload gets more as its bytes arrive.
    static constexpr std::size_t reserved_max = 4 * 1024 * 1024;

    std::size_t waiting() const noexcept { return end_ - begin_; }
    LOCKSTEP_DECL result<> parse_header();
    LOCKSTEP_DECL result<std::optional<frame>> finish(byte_buffer payload);

    std::size_t payload_max_;
    byte_buffer buffer_;  ///< read-ahead; the bytes in [begin_, end_) are not decoded yet
    std::size_t begin_ = 0;
    std::size_t end_ = 0;
    bool in_frame_ = false;  ///< the header has been decoded
    header header_{};
    std::size_t length_ = 0;  ///< payload length of the current frame
    byte_buffer body_;        ///< payload of a long frame; the bytes in [0, body_filled_) have arrived
    std::size_t body_filled_ = 0;
};

}  // namespace lockstep::framing

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/transport/impl/frame.ipp>
#endif
