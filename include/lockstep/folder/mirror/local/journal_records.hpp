// The journal's record types. Local records describe the files on this node's disk. For crash recovery, intents announce
// the node's changes to them, and proposals announce its users' changes. Format: docs/internals/formats/journal.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/record_list.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/tree/command.hpp>

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace lockstep::sync {

struct erased_record {
    entry_id entry;
};

/// Written and fsynced before this node changes `path`. `staged` is a name in staging that is exchanged with `path`: it
/// refers to the new file before the exchange, and to the old file afterwards.
struct intent_record {
    std::string staged;
    std::string path;
    bool removal = false;
    file_status built;                     ///< the inode that will be at `path`; unused for a removal
    local_record record;                   ///< the local record after the change
    std::optional<local_record> expected;  ///< the local record of the old file at `path`, if any
    /// The step moves an entry, sets its attributes or removes a directory. `staged` is then only the key of the intent.
    bool in_place = false;
    folder::detail::parent_modes parent_modes{};  ///< above the old file, for a late edit of it
};

/// Says that all steps of a batch have succeeded, but may not be durable yet.
struct taken_record {
    std::string prefix;  ///< of the `staged` names of the batch
};

/// The effect of one proposed command on one local record. Written and fsynced before the command leaves the node.
struct proposed_edit {
    session_id session;
    std::uint64_t sequence = 0;  ///< number of the command in its session; 0: the command is decided
    folder::operation what = folder::operation::write;
    entry_id entry;
    folder::version content_base;  ///< as in the command
    folder::version placement_base;
    std::optional<local_record> record;  ///< empty if the entry is no longer on the disk
    std::string staged{};                ///< for an edit of a displaced file: its name in staging
    friend bool operator==(const proposed_edit&, const proposed_edit&) = default;
};
/// The journal keeps this many proposals of an entry that is edited faster than it can be fsynced.
inline constexpr std::size_t proposals_of_entry_max = 16;

/// Makes the earlier proposals of `entry` obsolete, as its local_record or erased_record does.
struct edit_recorded {
    entry_id entry;
};

/// A user's content that this node has read, but cannot propose yet. If a file has it after a power failure, it is whole.
struct whole_record {
    entry_id entry;
    std::uint64_t inode = 0;
    content_hash hash;
    std::int64_t mtime_ns = 0;
};

/// Says that the cluster has applied a session's commands up to `sequence`. The committed tree forgets that when the
/// node opens its next session, which is before recovery.
struct applied_record {
    session_id session;
    std::uint64_t sequence = 0;
};

/// Written and fsynced before a read-only directory is briefly made writable, so that recovery can restore its mode.
struct loosened_record {
    std::string key;  ///< an intent_done_record with this key says that the mode is restored
    std::string path;
    file_status disk;  ///< the directory's stat result, with the mode to restore
};

struct intent_done_record {
    std::string staged;
};

using journal_record =
    std::variant<local_record, erased_record, intent_record, intent_done_record, loosened_record, root_status,
                 taken_record, proposed_edit, edit_recorded, whole_record, applied_record>;

LOCKSTEP_DECL byte_buffer encode_record(const journal_record& record);
/// Errors: corrupt, truncated, newer_format.
LOCKSTEP_DECL result<journal_record> decode_record(byte_view bytes);

/// The state that results from replaying a journal.
struct journal_state {
    local_tree synced;
    std::map<std::string, intent_record> intents;             ///< outstanding intents, by name in staging
    std::map<std::string, loosened_record> loosened;          ///< directories whose mode must be restored, by key
    std::string taken;                                        ///< see taken_record
    std::map<entry_id, std::vector<proposed_edit>> proposed;  ///< since each entry's last local record, in order
    std::map<std::string, proposed_edit> displaced_edits;     ///< the last one of each name in staging
    std::map<entry_id, whole_record> read;
    applied_record applied;

    // A start adds the rest.

    /// Journal records were lost. The others may be outdated, and a file in staging may contain a user's edit even if
    /// no intent names it.
    bool damaged = false;
    bool knows_all_own_edits = false;   ///< `proposed` is complete
    bool lacks_move_intents = false;    ///< the last run may have been one of version 0.4 or older
    bool has_durable_proposals = true;  ///< false if the last run was one of version 0.5 or older
    bool rebooted = false;              ///< a power failure may have undone all that was not fsynced
    bool was_cut = false;  ///< the node had not stopped cleanly before a boot, and may not have read all changes since
    bool is_disk_current = false;  ///< a clean stop proves that no volume is older than its records
};

inline bool is_taken(const journal_state& state, const intent_record& intent) {
    return !state.taken.empty() && intent.staged.starts_with(state.taken);
}

/// Call if the journal may not describe the latest state of the directory.
inline void forget_last_run(journal_state& state) {
    state.taken.clear();
    state.proposed.clear();
    state.displaced_edits.clear();
    state.read.clear();
}

/// Applies the next record of a journal. Errors: those of decode_record().
LOCKSTEP_DECL result<> replay_record(journal_state& state, byte_view bytes);

/// Replays the readable records of a damaged journal. A lost record may have superseded any of them.
LOCKSTEP_DECL journal_state replay_damaged_journal(const std::vector<byte_buffer>& records);

/// Call if the files may have changed in any way: after a boot, or a restore. The next scan reads every file again.
LOCKSTEP_DECL void doubt_contents(journal_state& state);

/// The shortest journal that replays to the same state.
LOCKSTEP_DECL record_list compact_journal(journal_state state);

/// For each record, whether no later one supersedes it. Those records alone replay to the same state. Memory: at most
/// 34 bytes for each record.
LOCKSTEP_DECL result<std::vector<bool>> needed_records(const record_list& records);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/mirror/local/impl/journal_records.ipp>
#include <lockstep/folder/mirror/local/impl/journal_replay.ipp>
#endif
