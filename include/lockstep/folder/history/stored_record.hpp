// A record as the history stores it: with each touched entry before and after, so that it can be undone. Pure.
// Format: docs/internals/formats/records.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/tree/apply.hpp>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::history {

/// The state of the tree after a record.
struct point {
    log_index index{};
    std::int64_t time_ms = 0;
    /// A clock of this node that ages records. It ignores jumps of the wall clock, and gains at most a day at a start.
    std::int64_t age_clock_ms = 0;
    std::uint64_t digest = 0;  ///< folder::tree::entries_digest()
    friend bool operator==(const point&, const point&) = default;
};

struct placed_entry {
    folder::entry entry;
    std::string path;
    friend bool operator==(const placed_entry&, const placed_entry&) = default;
};

/// At least one side is set.
struct edit {
    std::optional<placed_entry> before{};
    std::optional<placed_entry> after{};
    std::string conflict_of{};
    std::optional<edit_base> base{};  ///< see change::base
    friend bool operator==(const edit&, const edit&) = default;
};

/// A record without edits that is no gap only says that nothing changed up to its index.
struct stored_record {
    point at{};
    log_index previous{};  ///< the index of the record before it
    node_id node{};
    std::optional<log_index> gap_from{};
    std::uint64_t tree_bytes = 0;    ///< after the record
    std::uint64_t tree_entries = 0;  ///< after the record
    std::vector<edit> edits{};
    friend bool operator==(const stored_record&, const stored_record&) = default;
};

/// The first index at which the record's edits may have happened.
inline log_index first_index_of(const stored_record& r) noexcept { return r.gap_from ? *r.gap_from + 1 : r.at.index; }

/// The edits of a command that has just been applied to `now`. `former` is from folder::apply().
LOCKSTEP_DECL std::vector<edit> edits_of(const folder::command& command, const folder::outcome& outcome,
                                         const std::vector<folder::entry>& former, const folder::tree& now);
LOCKSTEP_DECL std::vector<edit> edits_between(const folder::tree& before, const folder::tree& after);

/// Precondition: `tree` has the entries that it had after the record.
LOCKSTEP_DECL void undo(const stored_record& r, folder::tree& tree);
/// Precondition: `tree` has the entries that it had before the record.
LOCKSTEP_DECL void redo(const stored_record& r, folder::tree& tree);

/// The record with the changes that concern `path`; see record_query. `unwritten` are entries that are not on the disk.
LOCKSTEP_DECL record describe(const stored_record& r, std::string_view path, const std::set<entry_id>& unwritten);

/// About the size of a record in its file.
LOCKSTEP_DECL std::uint64_t bytes_of(const stored_record& r) noexcept;

LOCKSTEP_DECL byte_buffer encode(const stored_record& r);
/// Gives nothing for bytes that encode() cannot have returned.
LOCKSTEP_DECL std::optional<stored_record> decode_record(byte_view bytes);

}  // namespace lockstep::history

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/history/impl/record_format.ipp>
#include <lockstep/folder/history/impl/stored_record.ipp>
#endif
