// A manifest lists the chunks of a content. If there are too many, the list itself is stored as chunks, and the
// manifest lists those. So its size is limited for any content, and it fits into a chunk. Format:
// docs/formats/contents.md.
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

/// The most chunks that a manifest of level 1 can list.
inline constexpr std::size_t refs_direct_max = 64;
static_assert(chunking{}.listed_max == refs_direct_max);
/// Limits on the references in one piece of a chunk list. Within them, the chunk hashes decide where a piece ends.
inline constexpr std::size_t piece_refs_min = 256;
inline constexpr std::size_t piece_refs_max = 4096;
inline constexpr std::size_t pieces_max = 4096;
inline constexpr std::size_t encoded_ref_bytes = 36;

inline constexpr std::uint8_t manifest_version = 1;
inline constexpr std::size_t encoded_manifest_head_bytes = 14;
inline constexpr std::size_t encoded_manifest_bytes_max = encoded_manifest_head_bytes + pieces_max * encoded_ref_bytes;
static_assert(encoded_manifest_bytes_max <= chunk_bytes_max, "a manifest can be stored as a chunk");
static_assert(piece_refs_max * encoded_ref_bytes <= chunk_bytes_max, "a piece of a list can be stored as a chunk");

/// A piece of a long chunk list. The caller must store it as a chunk.
struct list_piece {
    chunk_ref ref;
    byte_buffer bytes;
};

struct built_manifest {
    manifest what;
    std::vector<list_piece> pieces;  ///< for level 2: the pieces to store
};

/// Builds the manifest of a content with these chunks. The list is cut by its contents, so that an edit creates few new
/// pieces. Uses level 2 if there are more than `direct_max` chunks, which is at most refs_direct_max. Fails with
/// errc::too_large if there are more than pieces_max pieces.
LOCKSTEP_DECL result<built_manifest> build_manifest(std::span<const chunk_ref> chunks,
                                                    std::size_t direct_max = refs_direct_max);

/// Encodes a piece of a chunk list, with 36 bytes per reference: the hash and the 32-bit little-endian size.
LOCKSTEP_DECL byte_buffer encode_piece(std::span<const chunk_ref> chunks);
/// Fails with errc::corrupt if the bytes are not a list of chunks with valid sizes.
LOCKSTEP_DECL result<std::vector<chunk_ref>> decode_piece(byte_view bytes);

/// Whether build_manifest() could have returned this manifest. Checks the level, count and sizes, and for
/// level 1 also their sum.
LOCKSTEP_DECL bool well_formed(const manifest& m) noexcept;

/// Precondition: well_formed(m).
LOCKSTEP_DECL byte_buffer encode(const manifest& m);
/// Accepts only what encode() returns. Errors: newer_format; corrupt if the manifest is invalid, truncated or has extra
/// bytes. Allocates no more than a manifest of this size needs.
LOCKSTEP_DECL result<manifest> decode_manifest(byte_view bytes);

}  // namespace lockstep::content

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/content/impl/manifest.ipp>
#endif
