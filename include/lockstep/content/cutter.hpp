// Cuts a content into chunks while it is read. Hashes the chunks and the whole content in one pass,
// with bounded memory.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/content/chunker.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep::content {

/// The chunk that long runs of zeros are cut into.
inline chunk_ref chunk_of_zeros(const chunking& sizes) {
    const byte_buffer zeros(sizes.max);
    const std::size_t bytes = next_cut(zeros, sizes);
    return {sha256(byte_view(zeros).first(bytes)), static_cast<std::uint32_t>(bytes)};
}

/// Adds zeros to a hash, from a buffer that stays in the processor's cache.
inline void hash_zeros(sha256_hasher& to, std::uint64_t count) {
    static constexpr std::array<std::byte, 16384> zeros{};
    for (; count > zeros.size(); count -= zeros.size()) to.update(zeros);
    to.update(byte_view(zeros).first(static_cast<std::size_t>(count)));
}

/// Splits a stream of bytes into chunks. Not thread-safe. Buffers at most sizes.max bytes between calls.
///
///     cutter cut;
///     while (read(buffer)) cut.feed(buffer, sink);
///     const content_hash whole = cut.finish(sink);
///
/// Calls `sink(const chunk_ref&, byte_view)` for each chunk, in order. The bytes are only valid during that call. The
/// chunks do not depend on the sizes of the pieces passed to feed().
class cutter {
public:
    /// Precondition: the sizes are valid.
    explicit cutter(chunking sizes = {}) : sizes_(sizes) { LOCKSTEP_ASSERT(well_formed(sizes_)); }

    template <class Sink>
    void feed(byte_view piece, Sink&& sink) {
        whole_.update(piece);
        feed_unhashed(piece, sink);
    }
    /// Like feed(), at half the cost. The result of finish() is then meaningless.
    template <class Sink>
    void feed_unhashed(byte_view piece, Sink&& sink) {
        bytes_ += piece.size();
        // Only the chunks that begin in the held bytes need a copy of the piece's start.
        const std::size_t before = held_.size();
        const byte_view start = piece.first(std::min<std::size_t>(piece.size(), sizes_.max));
        held_.insert(held_.end(), start.begin(), start.end());
        std::size_t from = 0;
        while (from < before && held_.size() - from >= sizes_.max) from += emit(byte_view(held_).subspan(from), sink);
        if (from < before) {  // the piece is short, and held as a whole
            held_.erase(held_.begin(), held_.begin() + static_cast<std::ptrdiff_t>(from));
            return;
        }
        byte_view rest = piece.subspan(from - before);
        while (rest.size() >= sizes_.max) rest = rest.subspan(emit(rest, sink));
        held_.assign(rest.begin(), rest.end());
    }

    /// Equivalent to feed() with `count` zero bytes, but faster: most of the zeros are only added to the
    /// content's hash.
    template <class Sink>
    void feed_zeros(std::uint64_t count, Sink&& sink) {
        if (zero_bytes_.empty()) zero_bytes_.resize(sizes_.max);
        const byte_view zeros(zero_bytes_);
        // Feed up to sizes_.max zeros normally. That many push all earlier bytes out of the buffer, leaving only zeros.
        const std::size_t first = std::min<std::uint64_t>(count, sizes_.max);
        feed(zeros.first(first), sink);
        count -= first;
        if (count == 0) return;
        bytes_ += count;
        hash_zeros(whole_, count);
        std::uint64_t held = held_.size() + count;
        if (!zeros_) zeros_ = chunk_of_zeros(sizes_);
        for (; held >= sizes_.max; held -= zeros_->bytes) sink(*zeros_, zeros.first(zeros_->bytes));
        held_.assign(static_cast<std::size_t>(held), std::byte{0});
    }

    /// Ends the content: passes its last chunks to `sink` and returns the hash of the whole content. Then a new
    /// content can start.
    template <class Sink>
    content_hash finish(Sink&& sink) {
        for (byte_view rest = held_; !rest.empty();) rest = rest.subspan(emit(rest, sink));
        held_ = byte_buffer();  // a finished cutter holds no memory
        zero_bytes_ = byte_buffer();
        bytes_ = 0;
        return whole_.finish();
    }

    /// Takes over the state of `other`, as if this cutter had been fed the same bytes.
    void continue_from(const cutter& other) {
        sizes_ = other.sizes_;
        zeros_ = other.zeros_;
        zero_bytes_.clear();
        whole_.continue_from(other.whole_);
        held_ = other.held_;
        bytes_ = other.bytes_;
    }

    /// Size of the content so far.
    std::uint64_t bytes() const noexcept { return bytes_; }

private:
    template <class Sink>
    std::size_t emit(byte_view rest, Sink& sink) {
        if (rest.size() >= sizes_.max && is_zero(rest.first(sizes_.max))) return emit_zeros(rest, sink);
        const byte_view chunk = rest.first(next_cut(rest, sizes_));
        sink(chunk_ref{sha256(chunk), static_cast<std::uint32_t>(chunk.size())}, chunk);
        return chunk.size();
    }

    /// All chunks in a long run of zeros are equal, so they are cut and hashed only once. Sparse files have many
    /// such chunks.
    template <class Sink>
    std::size_t emit_zeros(byte_view rest, Sink& sink) {
        if (!zeros_) zeros_ = chunk_of_zeros(sizes_);
        sink(*zeros_, rest.first(zeros_->bytes));
        return zeros_->bytes;
    }

    chunking sizes_;
    std::optional<chunk_ref> zeros_;
    byte_buffer zero_bytes_;  ///< sizes_.max zero bytes, allocated by the first feed_zeros()
    sha256_hasher whole_;
    byte_buffer held_;
    std::uint64_t bytes_ = 0;
};

}  // namespace lockstep::content
