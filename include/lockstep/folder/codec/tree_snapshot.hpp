// Encodes a whole folder tree in pieces, as the content of a snapshot. Format: docs/internals/formats/snapshots.md.
//
// Equal trees have equal encodings, and similar trees have similar ones, so successive snapshots share most chunks. To
// achieve this, entries are sorted by id and do not store their position in the encoding. The sessions and the digest,
// which change with every command, come last.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/folder/tree/tree_builder.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace lockstep {

/// Encodes a tree. The encoder keeps its own copy, which is cheap, so the original may change during encoding.
///
///     tree_encoder encoder(tree);
///     while (!encoder.done()) cut.feed(encoder.next(1 << 20), sink);
///
/// Can be used in any thread, but only in one at a time.
class tree_encoder {
public:
    /// Precondition: the tree is valid, as apply() guarantees. Otherwise it cannot be decoded.
    explicit tree_encoder(folder::tree what) : tree_(std::move(what)) {}

    /// Returns the next bytes: `bytes_about` or slightly more, and at least one entry. Empty at the end. The whole
    /// encoding does not depend on the sizes of the pieces. Complexity: O(log n), and linear in the result. All
    /// sessions are in the last piece.
    LOCKSTEP_DECL byte_buffer next(std::size_t bytes_about);
    bool done() const noexcept { return done_; }

private:
    LOCKSTEP_DECL void append_end(byte_buffer& to) const;
    LOCKSTEP_DECL void switch_metadata(byte_buffer& to, const folder::shared_metadata& next);

    folder::tree tree_;
    entry_id last_;                     // the last entry encoded; root_entry before the first
    folder::shared_metadata metadata_;  // of that entry
    std::set<content_hash> written_metadata_;
    bool begun_ = false;
    bool done_ = false;
};

/// Decodes a tree from pieces of any size. It buffers less than one entry between calls, and uses a few words of extra
/// memory per entry. After an error, all calls fail with the same error.
///
/// Can be used in any thread, but only in one at a time.
class tree_decoder {
public:
    tree_decoder() = default;
    /// The new tree shares all entries that `similar` has too.
    explicit tree_decoder(folder::tree similar) : builder_(std::move(similar)) {}

    /// Decodes more bytes. Errors: corrupt if no tree has this encoding; newer_format.
    LOCKSTEP_DECL result<> feed(byte_view piece);
    /// Returns the tree after all bytes were passed to feed(). Errors: truncated if the end is missing; corrupt if the
    /// entries do not form a valid tree or its digest differs. Precondition: called once. Complexity: O(n log n).
    LOCKSTEP_DECL result<folder::tree> finish();

private:
    LOCKSTEP_DECL void take(byte_view piece);
    LOCKSTEP_DECL void take_record(const shared_bytes& bytes);
    LOCKSTEP_DECL bool add_metadata(byte_view bytes);

    enum class stage : std::uint8_t { version, entries, sessions, purges, locks, ended };
    stage stage_ = stage::version;
    std::uint8_t version_ = 0;
    byte_buffer held_;  // the start of an incomplete record
    folder::tree_builder builder_;
    folder::shared_metadata metadata_;  // of the next entries
    std::map<content_hash, folder::shared_metadata> known_metadata_;
    std::uint64_t digest_ = 0;
    error_code failed_;
};

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/codec/impl/tree_snapshot.ipp>
#endif
