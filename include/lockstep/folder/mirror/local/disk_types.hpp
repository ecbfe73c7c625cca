// Steps for the materialiser, which writes committed changes to the disk, and their results. These values pass between
// the event loop and a lane.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/tree/parent_modes.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sync {

/// One step on the disk. `record` is the local record after the step; the materialiser fills in `record.disk`.
struct disk_action {
    enum class kind : std::uint8_t {
        make_directory,
        write,  ///< put content at `path`, replacing `expected` if set
        move,   ///< from `path` to `to_path`
        park,   ///< move from `path` into staging, to free the path
        set_attributes,
        remove_file,  ///< also removes a symlink
        remove_directory,
        confirm,  ///< a user's edit at `path` was committed: write it to the journal
        forget,   ///< a user's removal was committed: write it to the journal
    };
    kind what = kind::write;
    entry_id entry;
    std::string path;  ///< empty for a move out of staging
    std::string to_path;
    std::optional<local_record> expected;  ///< what the local tree says is at `path`
    local_record record;
    shared_bytes content;
    std::string built;           ///< for a large file: its name in staging, where it is complete and fsynced
    bool sync_content = false;   ///< a user has changed the entry, and no proposal has made that durable
    bool is_synced = false;      ///< the file is large, so its content was fsynced when it was read
    bool lets_in = false;        ///< a file leaves a closed directory, and must not take an unsent save along
    bool moves_by_copy = false;  ///< for removals: the entry will be written again at another place
    folder::detail::parent_modes parent_modes{};  ///< above `path`, if the step may displace a file
    std::string original{};  ///< for a new conflict copy: the name of the file beside it that has won
    bool is_trial = false;   ///< a write without content, which only finds out whether its accounts exist by now
    /// If the step adds a name below the root: what the local tree says is the directory that gets it.
    std::optional<file_status> parent{};
};

inline disk_action forgetting(entry_id id) {
    disk_action step;
    step.what = disk_action::kind::forget;
    step.entry = id;
    return step;
}

/// Whether the step only writes to the journal.
inline bool changes_nothing(const disk_action& action) {
    return action.what == disk_action::kind::confirm || action.what == disk_action::kind::forget;
}

/// An old file or directory that this node moved to staging in order to replace or remove it. A user may have edited it
/// at the last moment, so it counts as edited until a check shows otherwise. It stays in staging, with an intent in the
/// journal, until no program can write to it and any edit is committed.
struct displaced_item {
    std::string staged;
    std::string path;       ///< its path before the move to staging
    local_record expected;  ///< its last local record, which has the base versions for an edit
    bool kept = false;      ///< unchanged, but maybe still open; `expected.disk` is its stat result in staging
    std::string volume{};   ///< the volume whose staging directory has the file (volumes.hpp)
    std::uint64_t volume_number = 0;              ///< identifies `volume` (volume_identity.hpp); 0: unknown
    folder::detail::parent_modes parent_modes{};  ///< above `path`
    friend bool operator==(const displaced_item&, const displaced_item&) = default;
};

struct disk_outcome {
    enum class status : std::uint8_t {
        done,
        retry,      ///< the disk differs from the local tree: scan `path` and `to_path`, then plan again
        not_tried,  ///< not tried, because an earlier step that this one needs did not succeed
        failed,     ///< `error` says why; an administrator must help
    };
    status what = status::done;
    error_code error;
    std::optional<file_status> taken_by;  ///< with errc::name_taken: the file that has the name
    std::string account{};                ///< the user or group that `error` is about, if any
    local_record record;  ///< after `done`, except for removals: the new local record, with its stat result
    std::optional<displaced_item> displaced;
    /// The step succeeded, but the file lost its set-id bits or capabilities on this node.
    bool rights_dropped = false;
    bool scan_again = false;  ///< the step succeeded, but the file has changed again since: scan it
    bool lost = false;        ///< with `retry`: the entry is neither at `path` nor in staging
    bool returned = false;    ///< the removal was undone: the entry is back as `record` says, and must be scanned
};

struct disk_request {
    root_location root;
    std::vector<disk_action> actions;
    std::uint64_t nonce = 0;  ///< unique for the lifetime of a staging directory
    /// The volume that all steps are on (volumes.hpp); empty for the root's volume.
    std::string volume{};
    entry_id volume_entry{};          ///< the top directory of `volume`
    std::uint64_t volume_number = 0;  ///< identifies `volume` (volume_identity.hpp); 0: unknown
    bool leaves_removed = false;      ///< removed files go to disk_result::left_in_staging
    folder::metadata_scope scope{};
};

struct disk_result {
    error_code root_error;  ///< the root is missing: no step was tried
    error_code fatal;       ///< an fsync failed, so it is unknown what is durable: the node must stop
    std::string detail;
    std::vector<disk_outcome> outcomes;          ///< one for each action
    std::vector<std::string> left_in_staging{};  ///< for the caller to delete; no user has changed them
};

}  // namespace lockstep::sync
