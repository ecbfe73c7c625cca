// Cuts a content into chunks while it is read. Hashes the chunks and the whole content in one pass,
// with bounded memory.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/content/chunker.hpp>
#include <lockstep/content/hash_each.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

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
    /// Like feed(), at half the cost or less. The result of finish() is then meaningless.
    template <class Sink>
    void feed_unhashed(byte_view piece, Sink&& sink) {
        bytes_ += piece.size();
        // Only the chunks that begin in the held bytes need a copy of the piece's start.
        const std::size_t before = held_.size();
        const byte_view start = piece.first(std::min<std::size_t>(piece.size(), sizes_.max));
        held_.append_range(start);
        std::vector<found_chunk> found;
        std::size_t from = 0;
        while (from < before && held_.size() - from >= sizes_.max) from += cut(byte_view(held_).subspan(from), found);
        if (from < before) {  // the piece is short, and held as a whole
            emit(found, sink);
            held_.erase(held_.begin(), held_.begin() + static_cast<std::ptrdiff_t>(from));
            return;
        }
        byte_view rest = piece.subspan(from - before);
        while (rest.size() >= sizes_.max) rest = rest.subspan(cut(rest, found));
        emit(found, sink);
        held_.assign(rest.begin(), rest.end());
    }

    /// Equivalent to feed_unhashed() with `count` zero bytes, but faster: most of the zeros are only counted.
    template <class Sink>
    void feed_zeros_unhashed(std::uint64_t count, Sink&& sink) {
        if (zero_bytes_.empty()) zero_bytes_.resize(sizes_.max);
        const byte_view zeros(zero_bytes_);
        // Feed up to sizes_.max zeros normally. That many push all earlier bytes out of the buffer, leaving only zeros.
        const std::size_t first = std::min<std::uint64_t>(count, sizes_.max);
        feed_unhashed(zeros.first(first), sink);
        count -= first;
        if (count == 0) return;
        bytes_ += count;
        std::uint64_t held = held_.size() + count;
        if (!zeros_) zeros_ = chunk_of_zeros(sizes_);
        for (; held >= sizes_.max; held -= zeros_->bytes) sink(*zeros_, zeros.first(zeros_->bytes));
        held_.assign(static_cast<std::size_t>(held), std::byte{0});
    }

    /// Ends the content: passes its last chunks to `sink` and returns the hash of the whole content. Then a new
    /// content can start.
    template <class Sink>
    content_hash finish(Sink&& sink) {
        std::vector<found_chunk> found;
        for (byte_view rest = held_; !rest.empty();) rest = rest.subspan(cut(rest, found));
        emit(found, sink);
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
    struct found_chunk {
        byte_view bytes;
        bool is_zeros = false;  ///< it equals zeros_
    };

    /// Appends the first chunk of `rest`, and returns its size. All chunks in a long run of zeros are equal, so they
    /// are cut and hashed only once. Sparse files have many such chunks.
    std::size_t cut(byte_view rest, std::vector<found_chunk>& found) {
        const bool is_zeros = rest.size() >= sizes_.max && is_zero(rest.first(sizes_.max));
        if (is_zeros && !zeros_) zeros_ = chunk_of_zeros(sizes_);
        found.push_back({rest.first(is_zeros ? zeros_->bytes : next_cut(rest, sizes_)), is_zeros});
        return found.back().bytes.size();
    }

    template <class Sink>
    void emit(const std::vector<found_chunk>& found, Sink& sink) const {
        std::vector<byte_view> data;
        for (const found_chunk& chunk : found)
            if (!chunk.is_zeros) data.push_back(chunk.bytes);
        const std::vector<content_hash> hashes = detail::hash_each(data);
        auto hash = hashes.begin();
        for (const auto& [chunk, is_zeros] : found)
            sink(is_zeros ? *zeros_ : chunk_ref{*hash++, static_cast<std::uint32_t>(chunk.size())}, chunk);
    }

    chunking sizes_;
    std::optional<chunk_ref> zeros_;
    byte_buffer zero_bytes_;  ///< sizes_.max zero bytes, allocated by the first feed_zeros_unhashed()
    sha256_hasher whole_;
    byte_buffer held_;
    std::uint64_t bytes_ = 0;
};

}  // namespace lockstep::content
