// Chunks, the pieces that large contents are stored in, and their sizes.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/sha256.hpp>

#include <cstdint>
#include <vector>

namespace lockstep::content {

/// Identifies a chunk: its hash and size.
struct chunk_ref {
    content_hash hash;
    std::uint32_t bytes = 0;
    friend constexpr auto operator<=>(const chunk_ref&, const chunk_ref&) = default;
};

/// A chunk with its bytes. Precondition wherever one is passed: `hash` is the hash of `bytes`. Received chunks must
/// be verified first.
struct named_chunk {
    content_hash hash;
    shared_bytes bytes;
};

/// `Chunk` is chunk_ref or named_chunk.
template <class Chunk>
std::vector<content_hash> hashes_of(const std::vector<Chunk>& chunks) {
    std::vector<content_hash> hashes;
    hashes.reserve(chunks.size());
    for (const Chunk& chunk : chunks) hashes.push_back(chunk.hash);
    return hashes;
}

/// The largest chunk that any node accepts.
inline constexpr std::uint32_t chunk_bytes_max = 256 << 10;

/// The chunk sizes. Nodes only share chunks if they cut files with the same sizes, so use other values only in
/// tests and simulations.
struct chunking {
    std::uint32_t min = 16 << 10;
    std::uint32_t average = 64 << 10;
    std::uint32_t max = chunk_bytes_max;
    std::uint32_t listed_max = 64;  ///< a manifest lists up to this many chunks itself; see manifest::level
    friend constexpr bool operator==(const chunking&, const chunking&) = default;
};

inline constexpr std::uint32_t chunk_average_min = 16;

/// Whether contents can be cut with these sizes.
constexpr bool well_formed(const chunking& sizes) noexcept {
    return sizes.min > 0 && sizes.min <= sizes.average && sizes.average >= chunk_average_min &&
           sizes.average <= sizes.max && sizes.max <= chunk_bytes_max;
}

}  // namespace lockstep::content
