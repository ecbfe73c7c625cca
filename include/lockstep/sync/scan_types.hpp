// Requests to the scanner and its results. Values that pass between the event loop and a lane.
#pragma once

#include <lockstep/folder/tree.hpp>
#include <lockstep/sync/local_tree.hpp>
#include <lockstep/sync/own_watch.hpp>
#include <lockstep/sync/root.hpp>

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

/// What to scan: the entry at `path`, or with `inside` the entries of that directory. `deep` includes everything below.
struct scan_target {
    std::string path;
    bool inside = false;
    bool deep = false;
    bool grace_over = false;  ///< the grace period is over: a missing name was removed, and is not half of a rename
    open_file written = open_file::wait;
    unsigned changing = 0;          ///< number of scans in a row that found the file being written
    content_hash changing_since{};  ///< hash of the last content that was read, before those scans
    bool removal_seen = false;      ///< the kernel reported that this name was removed or moved away
    bool moved_here = false;        ///< the kernel reported a rename to this name
    bool by_other_name = false;     ///< a program may have the file open under another name (own_watch.hpp)
    bool names_only = false;        ///< compare only the names in the directory with the records
    friend bool operator==(const scan_target&, const scan_target&) = default;
};

inline scan_target whole_directory() { return {.path = "", .inside = true, .deep = true}; }
inline scan_target names_in(std::string directory) {
    return {.path = std::move(directory), .inside = true, .names_only = true};
}

/// Directories that one scan returns open, so that they can be watched. A process may be limited to 1,024 open files.
inline constexpr std::size_t open_directories_max = 64;

struct scan_request {
    root_location root;
    local_tree local;
    folder::tree committed;  ///< used only for names that are not replicated unless the cluster has them
    std::vector<scan_target> targets;
    /// Bytes; a larger file is reported as finding::kind::large and not read.
    std::uint64_t inline_max = 0;
    /// After about this many names, the scan returns the rest of its targets.
    std::size_t names_max = 512;
    std::size_t bytes_max = 32 << 20;             ///< like names_max, for bytes read
    std::size_t open_max = open_directories_max;  ///< like names_max, for directories opened
    std::int64_t racy_ns = 50'000'000;
    /// If a directory has not changed for this long, no rename is in progress there.
    std::int64_t still_ns = 20'000'000;
    /// Set if no kernel event reports renames. A new directory then counts as renamed if its ctime and mtime differ.
    bool guesses_renames = false;
    bool first_pass = false;  ///< the first full scan of a run: programs may have opened files under other names before
    /// A program that has not written for this long is not in the middle of a save.
    std::int64_t quiet_ns = 500'000'000;
};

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
        of_node,         ///< the control directory of a node, in a copy of the directory that this node replicates
        in_use_by_node,  ///< a directory that another running node replicates
    };
    kind what = kind::appeared;
    std::string path;
    entry_id entry;
    file_status disk;       ///< if a disk is not mounted: its mount point; the inode is 0 if there is none
    file_status directory;  ///< status of the directory that was scanned; its inode is 0 if it is unknown
    content_hash hash;
    std::uint64_t size = 0;        ///< size of the content; for a changing large file, the number of bytes read
    bool chunked = false;          ///< `content` is the manifest of a large file, whose chunks are in the chunk store
    shared_bytes content;          ///< file bytes or link target, if the entry appeared or its content changed
    bool content_changed = false;  ///< for `changed`: the content differs, not only attributes
    bool stamps_trusted = true;
    std::int64_t trusted_in_ns = 0;  ///< time until the stamps can be trusted
    /// A program has the file open for writing, so its stamps cannot be trusted: writes through a mapping leave none.
    bool has_writer = false;
    bool maybe_open = false;  ///< the kernel could not say whether a program has the file open
    bool grace_over = false;  ///< copied from the target
    /// The ctime of the file (if it is missing, of its directory) is earlier than recorded. So the disk was rolled back
    /// to an older copy, and the difference is not an edit.
    bool older = false;
    bool moved_here = false;  ///< for a directory that appeared: it was renamed to its path, maybe with content
    bool incomplete = false;  ///< for a moved directory: edits in it from before the move are still to be found
    unsigned changing = 0;    ///< copied from the target, like the next field
    content_hash changing_since{};
    /// For `vanished`: why the entry does not count as removed. For a directory that was created anew: why its former
    /// entries do not count as removed.
    hold missing = hold::none;
    std::string volume{};  ///< for a displaced file: the mounted disk whose staging directory holds it
    /// For `vanished` and `moved`: the entry's old directory has not changed lately. For `large`: the file has not.
    bool still = false;
};

/// Compares a finding with the known record of its path, and sets what differs.
inline void compare_with(finding& found, const local_record& known, bool content_changed) {
    const bool link = known.type == folder::entry_type::symlink;
    const bool directory = known.type == folder::entry_type::directory;
    // FAT stores no permissions: a file has the same mode there whatever the node sets.
    const bool as_written = !directory && found.disk.mode == known.disk.mode;
    const bool attributes = (!link && !as_written && known.mode != (found.disk.mode & 0777)) ||
                            (!link && !directory && !has_known_mtime(found.disk, known.disk, known.mtime_ns));
    found.what = content_changed || attributes ? finding::kind::changed : finding::kind::refreshed;
    found.content_changed = content_changed;
    found.entry = known.id;
    if (!content_changed) found.content = {};
}

/// Whether another known file was moved over `known`. That is an edit even if the contents are equal, because the old
/// path of the moved file will be removed. If two nodes did this in opposite directions without an edit, both files
/// would be lost.
inline bool is_another(const file_status& disk, const local_record& known, const local_tree& local) {
    if (may_have_more_names(disk) || same_inode(disk, known.disk)) return false;
    const local_record* other = local.find_inode(disk, known.where.parent);
    return other && other->id != known.id && other->type == known.type;
}

/// Whether a file or link that was read is an edit of the entry at its path.
inline bool is_new_content(const finding& found, const local_record& known, const local_tree& local) {
    return known.type != entry_type_of(found.disk.type) || known.hash != found.hash || known.size != found.size ||
           is_another(found.disk, known, local);
}

/// Like compare_with(), for a file or link that was read. `known` is the record of its path, if any.
inline void compare_content(finding& found, const local_record* known, const local_tree& local) {
    if (known && known->type == entry_type_of(found.disk.type))
        return compare_with(found, *known, is_new_content(found, *known, local));
    found.what = known ? finding::kind::changed : finding::kind::appeared;
    found.content_changed = true;
    found.entry = known ? known->id : root_entry;
}

/// A directory to be watched through the open handle. It is then listed, unless it was watched under this path all the
/// time.
template <class Directory>
struct found_directory {
    std::string path;
    std::shared_ptr<Directory> handle;
    bool fresh = false;  ///< its entries may be new: list it even if it was watched
    bool deep = false;   ///< part of a deep scan: list it
};

/// A directory in which all recorded entries were found. `disk` is its status from before the listing.
struct complete_listing {
    std::string path;
    file_status disk;
};

template <class Directory>
struct scan_result {
    /// If set, the other fields are invalid: the root is missing or another one, or the process cannot open files.
    error_code root_error;
    std::vector<finding> findings;
    std::vector<found_directory<Directory>> directories;
    std::vector<complete_listing> complete;
    std::vector<file_to_watch<Directory>> files;
    std::vector<scan_target> rest;  ///< targets that were not scanned yet
    /// Targets in directories that are gone. If such a directory was renamed, they are at its new path now.
    std::vector<scan_target> unreachable;
    /// Volumes (volumes.hpp) seen in this scan whose file systems seem to store whole seconds only.
    std::set<std::string> coarse_volumes;
    std::uint64_t names_seen = 0;
    std::uint64_t files_read = 0;  ///< number of files that were read and hashed
};

}  // namespace lockstep::sync
