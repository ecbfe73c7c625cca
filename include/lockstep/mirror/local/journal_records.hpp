// The journal's record types. Local records describe the files on this node's disk; intents announce changes to them,
// for crash recovery. Format: docs/formats/journal.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/record_list.hpp>
#include <lockstep/mirror/local/disk_types.hpp>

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
    std::variant<local_record, erased_record, intent_record, intent_done_record, loosened_record, root_status>;

LOCKSTEP_DECL byte_buffer encode_record(const journal_record& record);
/// Errors: corrupt, truncated, newer_format.
LOCKSTEP_DECL result<journal_record> decode_record(byte_view bytes);

/// The state that results from replaying a journal.
struct journal_state {
    local_tree synced;
    std::map<std::string, intent_record> intents;     ///< outstanding intents, by name in staging
    std::map<std::string, loosened_record> loosened;  ///< directories whose mode must be restored, by key
    /// Journal records were lost, so a file in staging may contain a user's edit even if no intent names it.
    bool damaged = false;
    /// The file `proposed` (proposed_edits.hpp) was intact, so all edits that this node proposed are known.
    bool knows_all_own_edits = false;
};

/// Applies the next record of a journal. Errors: those of decode_record().
LOCKSTEP_DECL result<> replay_record(journal_state& state, byte_view bytes);

/// Replays the readable records of a damaged journal. Keeps the intents and the list of directories that were made
/// writable. Drops all local records, since a lost journal record may have superseded any of them.
LOCKSTEP_DECL journal_state replay_damaged_journal(const std::vector<byte_buffer>& records);

/// Call after a power failure, which can change a file's content without changing its timestamps. The next scan reads
/// every file again. A file with different content but the same timestamps becomes a conflict copy.
LOCKSTEP_DECL void doubt_contents(journal_state& state);

/// The shortest journal that replays to the same state.
LOCKSTEP_DECL record_list compact_journal(journal_state state);

/// For each record, whether no later one supersedes it. Those records alone replay to the same state. Memory: at most
/// 32 bytes for each record.
LOCKSTEP_DECL result<std::vector<bool>> needed_records(const record_list& records);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/mirror/local/impl/journal_records.ipp>
#endif
