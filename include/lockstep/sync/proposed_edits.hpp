// This node's latest proposals, which it keeps in the file `proposed` of its state directory. A process may end after
// an edit was committed, but before its synced record was written. Without the proposal, the next start would assume
// that a later edit of the same entry was made from an older version. Format: docs/formats/journal.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/folder/command.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/sync/journal_records.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

namespace lockstep::sync {

/// What the disk holds of one entry if the cluster commits the command.
struct proposed_edit {
    session_id session;
    std::uint64_t sequence =
        0;  ///< number of the command in its session; 0: an earlier start found the command committed
    folder::operation what = folder::operation::write;
    entry_id entry;
    folder::version content_base;  ///< the versions that the disk held before the edit
    folder::version placement_base;
    std::optional<local_record> record;  ///< empty if the entry is no longer on the disk
    friend bool operator==(const proposed_edit&, const proposed_edit&) = default;
};

/// Ends the proposals of an entry: its synced record is up to date.
struct edit_recorded {
    entry_id entry;
    friend bool operator==(const edit_recorded&, const edit_recorded&) = default;
};

using proposal_record = std::variant<proposed_edit, edit_recorded>;

LOCKSTEP_DECL byte_buffer encode_proposal(const proposal_record& record);
/// Errors: corrupt, newer_format.
LOCKSTEP_DECL result<proposal_record> decode_proposal(byte_view bytes);

/// The proposed edits in a command, combined with what the local tree says of the entries. A `replace` gives two edits.
/// An edit of a displaced file gives none, since the file is in staging.
LOCKSTEP_DECL std::vector<proposed_edit> edits_of(const folder::command& command, const local_tree& local);

/// The shortest list of records with the same meaning. Keeps the last two proposals of each entry, since one command
/// may be undecided.
LOCKSTEP_DECL result<std::vector<byte_buffer>> shorten_proposals(const std::vector<byte_buffer>& records);

/// Edits that no synced record covers, in order. Skips unreadable records.
LOCKSTEP_DECL std::vector<proposed_edit> read_proposals(const std::vector<byte_buffer>& records);

/// For each ended session of this node, the sequence number of the last command that the cluster applied.
using ended_sessions = std::map<std::uint64_t, std::uint64_t>;

/// The synced records, updated with edits that were committed before this start. Commands of earlier sessions can no
/// longer be committed.
struct known_disk {
    local_tree local;
    std::set<entry_id> unsynced;  ///< entries whose state may not be durable yet
};
LOCKSTEP_DECL known_disk with_decided_edits(const local_tree& synced, const std::vector<proposed_edit>& edits,
                                            const ended_sessions& ended, const folder::tree& committed);

/// The part of `now` that may be written as synced records, where `now` evolved from `known`. An entry whose state is
/// not durable keeps its old record. If its state has changed since, it is removed from `known.unsynced`.
LOCKSTEP_DECL local_tree durable_part(const local_tree& now, const local_tree& synced, known_disk& known);

/// The proposals that the next start needs, for entries whose state is not durable.
LOCKSTEP_DECL std::vector<byte_buffer> encode_unsynced(const local_tree& now, const local_tree& synced,
                                                       const std::set<entry_id>& unsynced);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/sync/impl/proposed_edits.ipp>
#endif
