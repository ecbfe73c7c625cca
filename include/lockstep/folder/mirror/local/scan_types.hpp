// Requests to the scanner and its results. Values that pass between the event loop and a lane.
#pragma once

#include <lockstep/folder/mirror/local/bare_accounts.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/local/ignore_view.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/own_watch.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/skip_reason.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

/// What a scan does with a file that a program has open for writing.
enum class open_file : std::uint8_t {
    wait,            ///< do not read it now; scan it again later
    between_writes,  ///< read it if it only grew, or was not written for a while
    take,            ///< read it as it is
};

/// What to scan: the file or directory at `path`, or with `inside` the directory's children. `deep` makes it recursive.
struct scan_target {
    std::string path;
    bool inside = false;
    bool deep = false;
    bool grace_over = false;  ///< the wait for a rename to finish is over, so a missing name may count as removed
    open_file written = open_file::wait;
    unsigned changing = 0;          ///< number of scans in a row that found the file being written
    content_hash changing_since{};  ///< hash of the file's last known content when `changing` began to count
    bool removal_seen = false;      ///< the kernel reported that this name was removed or moved away
    bool moved_here = false;        ///< the kernel reported a rename to this name
    bool by_other_name = false;     ///< a program may have the file open under another name (own_watch.hpp)
    bool names_only = false;        ///< only list the directory, to find known names that are missing
    bool user_removed = false;  ///< like `removal_seen`, but not if this node has exchanged the file for a newer one
    friend bool operator==(const scan_target&, const scan_target&) = default;
};

inline scan_target whole_directory() { return {.path = "", .inside = true, .deep = true}; }
inline scan_target names_in(std::string directory) {
    return {.path = std::move(directory), .inside = true, .names_only = true};
}

/// The most directory handles that one scan returns for the watcher. Stays well below the usual limit of 1,024 open
/// files.
inline constexpr std::size_t open_directories_max = 64;

struct scan_request {
    root_location root;
    local_tree local;
    folder::tree committed;  ///< only for reserved and ignored names, and for renamed mount points
    ignore_view ignore;
    std::vector<scan_target> targets;
    /// Bytes; a larger file is reported as finding::kind::large and not read.
    std::uint64_t inline_max = 0;
    /// After about this many names, the scan stops and returns the remaining targets in scan_result::rest.
    std::size_t names_max = 512;
    std::size_t bytes_max = 32 << 20;             ///< like names_max, for bytes read
    std::size_t open_max = open_directories_max;  ///< like names_max, for directories opened
    std::int64_t racy_ns = 50'000'000;
    /// If a directory has not changed for this long, no rename is in progress there.
    std::int64_t still_ns = 20'000'000;
    /// Set if no kernel event reports renames. A new directory then counts as renamed into place if its ctime and mtime
    /// differ, since a rename updates only the ctime.
    bool guesses_renames = false;
    /// Set for the first full scan after a start. An open file may have been renamed while the node was down, so it
    /// gets a watch of its own (own_watch.hpp).
    bool first_pass = false;
    /// False if a clean stop has proven that no volume is older than its records (folder/node/state/stop_marks.hpp).
    bool may_be_older = true;
    bool follows_cut = false;  ///< a power failure may have taken back the last changes of a directory
    /// A program that has not written for this long is not in the middle of a save.
    std::int64_t quiet_ns = 500'000'000;
    bool is_reader = false;  ///< see mirror_options
    replicated_rights rights{};
    std::map<entry_id, std::string> mount_ids{};  ///< of the volumes that were listed in this run, by top directory
};

/// The metadata of a finding. All parts that the node does not replicate are unknown.
struct found_metadata {
    folder::shared_metadata seen{};   ///< as on the disk
    folder::shared_metadata named{};  ///< as for the cluster
    metadata_parts offers = 0;        ///< the parts that the cluster does not know, and that somebody has chosen here
    bool yields = false;              ///< no difference is an edit, as on a reader
    bool needs_scan = false;     ///< the entry has moved, so `offers` is not known, and a failed read is not reported
    bare_accounts unanswered{};  ///< those of `named` whose look-up has failed, or still runs
    /// This node's id, if the edit may add names to the bare numbers that it has sent (scan/account_watch.hpp).
    std::optional<node_id> sends_late_names{};

    // The edit tracker sets these for a path that lacks accounts here (fitted_edits.hpp).
    shared_fit fit{};
    std::optional<std::uint32_t> mode{};  ///< as for the cluster
    bool needs_fit = false;               ///< a user has set these rights, so a step must narrow them again
    metadata_parts restores = 0;          ///< these parts of `named` are sent even if the disk has not changed
};

/// Fsyncs an inode through a descriptor that it keeps open, so a user may rename the inode meanwhile. Blocking.
using inode_sync = std::function<result<>()>;

template <file_system FileSystem>
inode_sync sync_through(FileSystem& fs, std::shared_ptr<typename FileSystem::file> file) {
    return [&fs, open = std::move(file)] { return sync_users_file(fs, *open); };
}

/// One difference between the disk and the local tree.
struct finding {
    enum class kind : std::uint8_t {
        appeared,   ///< no entry is known at `path`
        changed,    ///< `entry` has new content, attributes or type
        refreshed,  ///< `entry` is unchanged, but its inode or times on the disk differ
        moved,      ///< `entry` is now at `path`, and no longer at its old path
        vanished,   ///< `entry` is missing at its path
        changing,   ///< being written: scan it again
        large,      ///< a large file, to be read in pieces (large_file.hpp). `disk` is its status
        unreadable,
        special,  ///< socket, device, FIFO
        invalid_name,
        of_file_system,  ///< belongs to the file system, such as lost+found
        of_node,         ///< a nested `.lockstep`, as in a copy of a replicated directory
        in_use_by_node,  ///< a directory that another running node replicates
        /// an empty directory at the committed path of an unmounted volume, which another node has renamed
        new_mount_point,
        withheld,  ///< kept on this node for an ignore rule, in a way that a person should know of
    };
    kind what = kind::appeared;
    std::string path;
    entry_id entry;
    file_status disk;       ///< stat result; for an unmounted volume, of its bare mount point (inode 0 if missing)
    file_status directory;  ///< stat result of the parent directory (inode 0 if unknown)
    content_hash hash;
    std::uint64_t size = 0;        ///< size of the content; for a changing large file, the number of bytes read
    bool chunked = false;          ///< `content` is the manifest of a large file, whose chunks are in the chunk store
    shared_bytes content;          ///< file bytes or link target, if the entry appeared or its content changed
    bool content_changed = false;  ///< for `changed`: the content differs, not only attributes
    bool stamps_trusted = true;
    std::int64_t trusted_in_ns = 0;  ///< time until any further write is certain to change the timestamps
    /// A program has the file open for writing. It could write through mmap without changing the timestamps.
    bool has_writer = false;
    bool maybe_open = false;  ///< the kernel could not say whether a program has the file open
    bool grace_over = false;  ///< copied from the scan_target, like the next field
    bool removal_seen = false;
    /// The file's ctime is earlier than in its local record; for a missing file, the directory's ctime is compared. So
    /// the disk was rolled back to an older copy, and the difference is not an edit. Also set for a new file at the
    /// path of one that is hold::stranded.
    bool older = false;
    bool moved_here = false;  ///< for a directory that appeared: it was renamed to its path, maybe with content
    bool incomplete = false;  ///< for a moved directory: earlier edits inside it have not been scanned yet
    unsigned changing = 0;    ///< copied from the scan_target, like the next field
    content_hash changing_since{};
    /// For `vanished`: the reason not to propose a removal, if any. For a directory that has a new inode: the reason
    /// not to propose the removal of its former children.
    hold missing = hold::none;
    std::string volume{};  ///< for an old version in staging: the volume of that staging directory
    /// No recent change: of the old parent directory for `vanished` and `moved`, of the file itself for `large`.
    bool still = false;
    std::uint64_t scanned_in = 0;  ///< the barrier generation when the scan began
    skip_reason why_withheld{};
    bool looks_torn = false;  ///< see torn_bytes.hpp; only for a file whose record is `doubted`

    found_metadata metadata{};
    bool sends_sticky_bit = false;
    std::uint32_t local_bits = 0;                  ///< see local_record::local_bits
    std::optional<std::uint32_t> unstored_mode{};  ///< counts instead of `disk.mode`, which the disk has made up

    // See damage_watch.hpp.
    std::uint64_t events_before = 0;  ///< write_events::count() when the scan began
    bool was_written = false;         ///< something other than the stat result shows a write
    /// This is a new name of a damaged file. `hash` and `content` have been replaced by the good ones.
    bool has_committed_content = false;
    bool brings_damage = false;  ///< likewise, but the good content is gone

    inode_sync sync{};       ///< empty if the scan has kept no descriptor
    bool is_synced = false;  ///< for a large file: it was fsynced after it was read

    /// The replicated bits of the mode.
    std::uint32_t mode() const noexcept {
        const std::uint32_t sent_bits = (sends_sticky_bit ? folder::sticky_bit | 0777 : 0777) & ~local_bits;
        return metadata.mode.value_or(unstored_mode.value_or(disk.mode & sent_bits));
    }
};

/// Whether the finding is of a path that exists, and says which rights it has.
inline bool describes_rights(const finding& found) noexcept {
    using enum finding::kind;
    return found.what == appeared || found.what == changed || found.what == refreshed || found.what == moved ||
           found.what == large;
}

/// Whether the disk shows the mode of `known`, with the same meaning for other nodes.
inline bool has_recorded_mode(const finding& found, const local_record& known) noexcept {
    return found.disk.mode == known.disk.mode && found.local_bits == known.local_bits;
}

/// Whether the mode on the disk is not the one that `known` describes. A fitted record has a wider mode than its file.
inline bool has_other_mode(const finding& found, const local_record& known) noexcept {
    return known.fit ? ((found.disk.mode ^ known.disk.mode) & 01777) != 0 : found.mode() != known.mode;
}

/// Precondition: has_unequal_xattrs(record).
inline skip_reason why_unequal_xattrs(const local_record& record) {
    return record.seen->oversized.empty() ? skip_reason::refused_xattrs : skip_reason::oversized_xattrs;
}

/// Makes `found` a `changed` or a `refreshed` finding, by comparing it with `known`, the local record of its path.
inline void compare_with(finding& found, const local_record& known, bool content_changed) {
    const bool link = known.type == folder::entry_type::symlink;
    const bool directory = known.type == folder::entry_type::directory;
    // FAT ignores chmod, so a file's mode there may always differ from the replicated mode. That is not an edit as long
    // as the mode equals the one in the last stat result.
    const bool as_written = !directory && has_recorded_mode(found, known);
    const bool attributes = (!link && !as_written && has_other_mode(found, known)) ||
                            (!link && !directory && !has_known_mtime(found.disk, known.disk, known.mtime_ns));
    found.what = content_changed || attributes ? finding::kind::changed : finding::kind::refreshed;
    found.content_changed = content_changed;
    found.entry = known.id;
    if (!content_changed && !link) found.content = {};  // link_targets.hpp may lack the target
}

/// Whether the bytes that were read differ from `known`, although nothing shows a write: no other inode, size or mtime,
/// and no event. A new ctime is no such sign, since chmod, link and rename cause one too.
inline bool is_damage(const finding& found, const local_record& known) noexcept {
    // A scan may report an edit twice, and `known` has it by then.
    if (found.hash.empty() || found.hash == known.hash) return false;
    if (found.was_written || !writes_leave_trace(known)) return false;
    // A new link may get the inode number of the old one, and no event of a write tells of that.
    if (known.type == folder::entry_type::symlink && found.disk.ctime_ns != known.disk.ctime_ns) return false;
    return found.size == known.size && !shows_write(known.disk, found.disk);
}

/// Whether another known file was moved over `known`. `mv a b` must count as an edit of `b` even if the contents are
/// equal. Otherwise only the removal of `a` would be proposed. If another node ran `mv b a` at the same time, both
/// files would be removed.
inline bool is_another(const file_status& disk, const local_record& known, const local_tree& local) {
    if (may_have_more_names(disk) || same_inode(disk, known.disk)) return false;
    const known_record other = local.find_inode(disk, known.where.parent);
    return other && other->id != known.id && other->type == known.type;
}

/// Whether a file or link that was read is an edit of the entry at its path.
inline bool is_new_content(const finding& found, const local_record& known, const local_tree& local) {
    return known.type != entry_type_of(found.disk.type) || known.hash != found.hash || known.size != found.size ||
           is_another(found.disk, known, local);
}

/// Sets the kind of the finding for a file or link that was read. `known` is the local record of its path, if any.
inline void compare_content(finding& found, const known_record& known, const local_tree& local) {
    if (known && known->type == entry_type_of(found.disk.type))
        return compare_with(found, *known, is_new_content(found, *known, local));
    found.what = known ? finding::kind::changed : finding::kind::appeared;
    found.content_changed = true;
    found.entry = known ? known->id : root_entry;
}

/// A directory that a scan found. The caller watches it through `handle`, and then requests a scan of its children.
/// That scan is not needed if the directory was already watched under this path.
template <class Directory>
struct found_directory {
    std::string path;
    std::shared_ptr<Directory> handle;
    bool fresh = false;  ///< the children may be new: scan them even if the directory was already watched
    bool deep = false;   ///< part of a recursive scan: always scan the children
};

/// A directory in which the scan found all known children. `disk` is its stat result from before the listing.
struct complete_listing {
    std::string path;
    file_status disk;
};

template <class Directory>
struct scan_result {
    /// Set if the root is missing or was replaced, or if file descriptors ran out. The other fields are then invalid.
    error_code root_error;
    std::vector<finding> findings;
    std::vector<found_directory<Directory>> directories;
    std::vector<complete_listing> complete;
    std::vector<file_to_watch<Directory>> files;
    std::vector<scan_target> rest;  ///< targets that were not scanned yet
    /// The paths of those in `rest` that the request had, and that lay beyond the limits of the scan.
    std::vector<std::string> beyond_limits;
    /// Requested paths whose whole directories are scanned instead, maybe as part of `rest`.
    std::vector<std::string> widened;
    /// Targets whose directory is gone. If the directory was renamed, they must be scanned under its new path.
    std::vector<scan_target> unreachable;
    /// Volumes seen in this scan that seem to store timestamps in whole seconds only.
    std::set<std::string> coarse_volumes;
    file_status root{};                ///< the stat result of the replicated directory; empty if that call has failed
    std::set<entry_id> older_volumes;  ///< the top directories of volumes that are older than their records
    std::map<std::string, mapped_writes> volumes;  ///< those whose top directory was listed
    std::map<entry_id, std::string> mount_ids;     ///< of the same
    /// The records on those of them that were mounted anew (remounts.hpp). If there are any, the findings are invalid.
    std::vector<local_record> doubted;
    std::map<std::string, bool> stores_modes;  ///< by volume; only for those that were probed
    std::optional<rule_file> rules;            ///< set if the scan has looked at `.lockstepignore`
    bool was_blind = false;                    ///< see ignore_view::is_blind
    /// The paths that the scan has withheld, and with `false` the listed ones that a rule matches again.
    std::map<std::string, bool> withheld;
    /// Whether a directory holds ignored names, by path. Only for those that are not committed at that path.
    std::map<std::string, bool> holds_ignored;
    std::vector<std::string> moved_to_ignored;  ///< old paths of directories that were renamed to an ignored name
    std::vector<std::string> left_open;         ///< files that have a writer, and were not read
    std::uint64_t names_seen = 0;
    std::uint64_t files_read = 0;  ///< number of files that were read and hashed
};

}  // namespace lockstep::sync
