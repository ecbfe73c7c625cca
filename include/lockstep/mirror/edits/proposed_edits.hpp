// This node's latest proposals, stored in the file `proposed` of its state directory (docs/formats/journal.md).
//
// The process may end after an edit was committed, but before the new local record reached the journal. The next start
// learns from the stored proposal which version the disk holds. Otherwise the user's next edit of the file would get an
// outdated base version, and would conflict with the user's own earlier edit.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/folder/command.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/local/journal_records.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

namespace lockstep::sync {

/// The effect of one proposed command on one local record. It is valid if the cluster commits the command.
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

/// Says that the journal is up to date for `entry`, so the earlier proposals of that entry are obsolete.
struct edit_recorded {
    entry_id entry;
    friend bool operator==(const edit_recorded&, const edit_recorded&) = default;
};

using proposal_record = std::variant<proposed_edit, edit_recorded>;

LOCKSTEP_DECL byte_buffer encode_proposal(const proposal_record& record);
/// Errors: corrupt, newer_format.
LOCKSTEP_DECL result<proposal_record> decode_proposal(byte_view bytes);

/// The proposed_edit for each entry that `command` affects, with its record from `local`. A `replace` affects two
/// entries: the old one and the new one.
LOCKSTEP_DECL std::vector<proposed_edit> edits_of(const folder::command& command, const local_tree& local);

/// Which records of the file `proposed` to keep. These are the last two proposals of each entry: the last may never be
/// committed, and then the one before it describes the disk.
LOCKSTEP_DECL result<std::vector<bool>> needed_proposals(const record_list& records);

/// Decodes the proposals that no later edit_recorded has made obsolete, in order. Skips unreadable records.
LOCKSTEP_DECL std::vector<proposed_edit> read_proposals(const std::vector<byte_buffer>& records);

/// For each ended session of this node, the sequence number of the last command that the cluster applied.
using ended_sessions = std::map<std::uint64_t, std::uint64_t>;

/// The local records from the journal, updated with the proposals that were committed before this start. The other
/// proposals can be ignored, since commands of earlier sessions can no longer be committed.
struct known_disk {
    local_tree local;
    std::set<entry_id> unsynced;  ///< entries updated from proposals; their files may still need an fsync
};
LOCKSTEP_DECL known_disk with_decided_edits(const local_tree& synced, const std::vector<proposed_edit>& edits,
                                            const ended_sessions& ended, const folder::tree& committed);

/// The local records that may be written to the journal after recovery. `synced` is the journal's old content, `known`
/// the input of recovery, and `now` its result. An entry in `known.unsynced` still needs an fsync, so it keeps its
/// record from `synced`. If recovery changed that entry, it gets the new record and leaves `known.unsynced`.
LOCKSTEP_DECL local_tree durable_part(const local_tree& now, const local_tree& synced, known_disk& known);

/// The new content of the file `proposed` after recovery: one proposal for each entry in `unsynced`, since the journal
/// does not describe these entries yet.
LOCKSTEP_DECL std::vector<byte_buffer> encode_unsynced(const local_tree& now, const local_tree& synced,
                                                       const std::set<entry_id>& unsynced);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/mirror/edits/impl/proposed_edits.ipp>
#endif
