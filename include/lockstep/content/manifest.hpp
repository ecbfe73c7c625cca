// A manifest lists the chunks of a content. If there are too many, the list itself is stored as chunks, and the
// manifest lists those. So a manifest always fits into one chunk. Format: docs/internals/formats/contents.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/content/chunk.hpp>

#include <span>
#include <vector>

namespace lockstep::content {

struct manifest {
    /// Level 1: `refs` are the chunks of the content. Level 2: `refs` are chunks that each hold a piece of the
    /// content's chunk list (see encode_piece).
    std::uint8_t level = 1;
    std::uint64_t bytes = 0;  ///< size of the content
    std::vector<chunk_ref> refs;
    friend bool operator==(const manifest&, const manifest&) = default;
};

/// The most chunks that a manifest can list directly. A longer list is split into pieces, which are stored as chunks.
inline constexpr std::size_t refs_direct_max = 64;
static_assert(chunking{}.listed_max == refs_direct_max);
/// The minimum and maximum number of chunks that one piece of a chunk list names. Between these limits, the chunk
/// hashes decide where the piece ends.
inline constexpr std::size_t piece_refs_min = 256;
inline constexpr std::size_t piece_refs_max = 4096;
inline constexpr std::size_t pieces_max = 4096;
inline constexpr std::size_t encoded_ref_bytes = 36;

inline constexpr std::uint8_t manifest_version = 1;
inline constexpr std::size_t encoded_manifest_head_bytes = 14;
inline constexpr std::size_t encoded_manifest_bytes_max = encoded_manifest_head_bytes + pieces_max * encoded_ref_bytes;
static_assert(encoded_manifest_bytes_max <= chunk_bytes_max, "the largest manifest must fit into one chunk");
static_assert(piece_refs_max * encoded_ref_bytes <= chunk_bytes_max,
              "the largest piece of a list must fit into one chunk");

/// A piece of a long chunk list. The caller must store it as a chunk.
struct list_piece {
    chunk_ref ref;
    byte_buffer bytes;
};

struct built_manifest {
    manifest what;
    std::vector<list_piece> pieces;  ///< empty if the manifest lists the content's chunks directly
};

/// Builds the manifest of a content with these chunks. Lists up to `direct_max` chunks directly, but never more than
/// refs_direct_max. Splits a longer list into pieces at positions that depend on the hashes, so that an edit creates
/// few new pieces. Fails with errc::too_large if there are more than pieces_max pieces.
LOCKSTEP_DECL result<built_manifest> build_manifest(std::span<const chunk_ref> chunks,
                                                    std::size_t direct_max = refs_direct_max);

/// Encodes a piece of a chunk list, with 36 bytes per reference: the hash and the 32-bit little-endian size.
LOCKSTEP_DECL byte_buffer encode_piece(std::span<const chunk_ref> chunks);
/// Fails with errc::corrupt if the bytes are not a list of chunks with valid sizes.
LOCKSTEP_DECL result<std::vector<chunk_ref>> decode_piece(byte_view bytes);

/// Whether build_manifest() could have returned this manifest. Checks `level`, and the number and sizes of `refs`. If
/// `refs` are the content's own chunks, their sizes must add up to `bytes`.
LOCKSTEP_DECL bool well_formed(const manifest& m) noexcept;

/// Precondition: well_formed(m).
LOCKSTEP_DECL byte_buffer encode(const manifest& m);
/// Accepts only what encode() returns. Errors: newer_format; corrupt if the manifest is invalid, truncated or has extra
/// bytes. A damaged chunk count cannot cause a large allocation: it is first checked against the input size.
LOCKSTEP_DECL result<manifest> decode_manifest(byte_view bytes);

}  // namespace lockstep::content

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/content/impl/manifest.ipp>
#endif
