// Turns findings of the scanner into commands, and decided commands into new records of what this disk holds. Does no
// I/O: its callers pass in findings and outcomes, and take out commands and requests for scans.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/folder/apply.hpp>
#include <lockstep/folder/command.hpp>
#include <lockstep/sync/delayed_moves.hpp>
#include <lockstep/sync/disk_types.hpp>
#include <lockstep/sync/scan_types.hpp>
#include <lockstep/sync/skip_reason.hpp>
#include <lockstep/sync/staging.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// A request to scan a place after some time. Each barrier ends a generation of scans, and waits for all scans of that
/// generation and earlier ones.
struct requested_scan {
    scan_target target;
    duration after{};
    std::uint64_t generation = 0;
};

struct tracker_options {
    duration settle = std::chrono::milliseconds(30);
    duration open_file_interval = std::chrono::seconds(1);
    duration racy = std::chrono::milliseconds(60);   ///< minimum age of a trusted time stamp
    duration unreadable = std::chrono::seconds(10);  ///< time before an unreadable file is tried again
    /// After this number of scans, a file that is still being written is read as it is.
    unsigned unsettled_looks_max = 5;
    std::uint64_t inline_max = 64 << 10;             ///< bytes; larger files take noticeable time to read
    duration absent_disk = std::chrono::seconds(1);  ///< pause between checks for a disk that is not mounted
};

/// A proposed edit that is not decided yet.
struct undecided {
    folder::command command;  ///< without its content
    content_hash manifest;    ///< the manifest's hash, for a chunked file
    std::uint64_t bytes = 0;  ///< size of the manifest or inline content
    std::uint64_t generation = 0;
    std::string staged;  ///< for a displaced file: its name in staging, to be released once the edit is safe
};

/// An entry that stays in the cluster although a scan does not find it on this disk.
struct held_entry {
    hold why = hold::none;
    std::string path;
    std::uint64_t files = 0;  ///< number of files and links: the entry itself, or all recorded ones below it
    file_status mount_point;  ///< mount point of a disk that is not mounted; the inode is 0 if it is unknown
};

inline std::string explain(const held_entry& held) {
    const std::string files = std::to_string(held.files) + (held.files == 1 ? " file" : " files");
    switch (held.why) {
        case hold::disk_absent: return "its disk is not mounted; the other nodes keep " + files;
        case hold::covered: return "something else is mounted over it; the other nodes keep " + files;
        default: return "it is missing, but nobody removed it; the other nodes keep " + files;
    }
}

/// A displaced file whose edit was committed at `index` of the log. `entry` has its content.
struct released_edit {
    std::string staged;
    entry_id entry;
    log_index index;
    friend bool operator==(const released_edit&, const released_edit&) = default;
};

class edit_tracker {
public:
    explicit edit_tracker(tracker_options o = {}) : options_(o) {}

    /// Call first. `session` is the session of this run, and `local` what the disk holds.
    void start(session_id session, local_tree local) {
        session_ = session;
        local_ = std::move(local);
        local_.for_each_marked([this](const local_record& record, const std::string& path) {
            if (record.held != hold::none) held_[record.id] = {record.held, path, files_below(record.id), {}};
            // The mount may need a volume number. Also, records of older versions do not say which Btrfs directories
            // are subvolumes.
            else if (record.volume == 0 || (record.disk.inode == btrfs_top_inode && !record.subvolume))
                unconfirmed_.insert(record.id);
        });
    }

    session_id session() const noexcept { return session_; }
    const local_tree& local() const noexcept { return local_; }

    /// Handles one difference that a scan found between the disk and local().
    LOCKSTEP_DECL void find(const finding& found, std::uint64_t generation);
    /// Recognises an unrecorded file that equals the committed entry at its path. The file is recorded as that entry,
    /// without a proposal. A proposal would create a new version, and edits of the previous one would conflict with it.
    /// Used in the first scan of a node that lost its records. Returns false if the file differs.
    LOCKSTEP_DECL bool recognise(const finding& found, std::uint64_t generation, const folder::tree& committed);
    /// Delays reading a large file that is open for writing. It is then read as it is, unless it is closed before.
    void read_later(const finding& found, std::uint64_t generation) {
        scan_again({.path = found.path,
                    .written = open_file::take,
                    .changing = found.changing,
                    .changing_since = found.changing_since},
                   options_.open_file_interval, generation);
    }
    /// Proposes the edit of a displaced file, based on the version that it was made from. Returns false if the entry
    /// has an undecided command: ask again later.
    LOCKSTEP_DECL bool find_displaced(const displaced_item& item, finding found, std::uint64_t generation);
    /// Call when a command of this session was decided.
    LOCKSTEP_DECL void decided(log_index index, const folder::command& command, const folder::outcome& outcome,
                               const folder::tree& committed);
    /// Call when all commands of this session up to `last` were decided in a snapshot. Their outcomes are unknown;
    /// `committed` shows only the result of all of them.
    LOCKSTEP_DECL void decided_unseen(log_index index, std::uint64_t last, const folder::tree& committed);
    /// Proposes delayed moves of directories whose content is proposed by now. `wait_max(path)` returns how long a move
    /// may wait in total for edits below this path that are still to be found; zero if there are none.
    LOCKSTEP_DECL void propose_moves(time_point now, const std::function<duration(const std::string&)>& wait_max);
    /// Proposes to give an entry back the name that it had before a temporary one (temporary_name()). Does nothing
    /// while the entry is being edited, or is not on this disk under its temporary name.
    LOCKSTEP_DECL void restore_name(entry_id entry, const folder::tree& committed, std::uint64_t generation);
    const delayed_moves& delayed() const noexcept { return delayed_; }
    /// Call when the cluster removed a directory and created a new one at its path. The directory on the disk is
    /// recorded as the new one, so that its files need not move. Returns false if this case does not apply.
    LOCKSTEP_DECL bool adopt_directory(entry_id anew, const folder::tree& committed);
    /// Call before an entry is planned. If the cluster removed the directory of an empty disk that is not mounted, only
    /// its mount point is left. The record becomes that of the mount point, so that it can be removed.
    LOCKSTEP_DECL void adopt_mount_point(entry_id entry, const folder::tree& committed);
    /// Call when the materialiser has written or removed an entry.
    LOCKSTEP_DECL void placed(const local_record& record);
    LOCKSTEP_DECL void removed(entry_id entry);
    /// Call when the entry was found in its place, and its record was synced and written.
    void recorded(entry_id entry) {
        drifted_.erase(entry);
        unseen_.erase(entry);
    }
    /// Sets the number of the mounted disk.
    void identified(entry_id mount, std::uint64_t volume, bool subvolume) {
        const local_record* const known = local_.find(mount);
        if (!known || (known->volume == volume && known->subvolume == subvolume)) return;
        local_record record = *known;
        record.volume = volume;
        record.subvolume = subvolume;
        local_.put(record);
    }
    /// Call when the disk already holds the committed content, and only version numbers change. Until a scan finds the
    /// file again, edits and removals use the old version as their base. Their author may not have known the new one,
    /// and this may be the only copy of the content.
    LOCKSTEP_DECL void adopted(const local_record& record);

    /// Whether the entry's file must not be changed. It has an edit that is undecided or delayed, holds a user's edit
    /// that cannot be proposed, is held, or may belong to another entry.
    bool is_busy(entry_id entry) const {
        return has_edit(entry) || blocked_.contains(entry) || held_.contains(entry) || is_contested(entry);
    }
    /// Whether the entry's record may be written: no edit of it is undecided.
    bool may_be_recorded(entry_id entry) const { return held_.contains(entry) ? !has_edit(entry) : !is_busy(entry); }
    bool is_contested(entry_id entry) const {
        const local_record* record = local_.find(entry);
        return record && record->type != folder::entry_type::directory && local_.rival(*record);
    }
    /// Call when a scan found nothing new at this path, so that the recorded entry is there. If another entry is
    /// recorded with the same inode, it is forgotten. It may be in a parked directory, which no scan can reach. It is
    /// then written again, or found as a new entry.
    LOCKSTEP_DECL void found_as_known(const std::string& path);
    /// Forgets an entry if another one has the same inode, and no scan can reach either of them. Returns false if this
    /// case does not apply.
    LOCKSTEP_DECL bool forget_if_unseen(entry_id entry);
    const std::map<std::uint64_t, undecided>& proposals() const noexcept { return undecided_; }
    /// The sequence number of the last proposal; 0 if there is none.
    std::uint64_t last_proposed() const noexcept { return next_sequence_ - 1; }
    /// Total size of the contents of undecided commands.
    std::uint64_t proposal_bytes() const noexcept { return proposal_bytes_; }
    const std::map<std::string, skip_reason>& skipped() const noexcept { return skipped_; }
    /// Lists a file as skipped if a program keeps overwriting it, so that no scan could read it without a change.
    LOCKSTEP_DECL void name_if_written_without_end(const std::string& path, unsigned changing);
    /// Names the first file that is skipped as always changing, for a barrier's message. Empty if there is none.
    LOCKSTEP_DECL std::string written_without_end() const;
    /// Paths with users' edits that cannot be proposed. They must not be overwritten.
    const std::map<entry_id, std::string>& blocked() const noexcept { return blocked_; }
    /// Call when a scan found all recorded entries in a directory.
    LOCKSTEP_DECL void found_complete(const complete_listing& found);

    /// Entries that are missing without evidence of a removal, or on a disk that is not mounted.
    const std::map<entry_id, held_entry>& held() const noexcept { return held_; }
    /// Removes from the cluster the held entries at `path` or below it, unless somebody has edited them since. An empty
    /// path means all of them, except on disks that are not mounted. Returns the number of paths.
    LOCKSTEP_DECL std::size_t accept_removals(const std::string& path, std::uint64_t generation);
    /// Lets the held entries at `path` or below it be written to this disk again. Returns the number of paths.
    LOCKSTEP_DECL std::size_t restore_removals(const std::string& path);

    /// Call before reporting a new scan of the path (with `inside`, of the entries of the directory). Call scan_ended()
    /// after all its findings. Entries that were blocked before and were not reported again are then free.
    LOCKSTEP_DECL void forget_skipped(const scan_target& target);
    LOCKSTEP_DECL void scan_ended();
    /// The smallest generation of undecided commands and of scans that wait for them, if there are any.
    LOCKSTEP_DECL std::optional<std::uint64_t> oldest_generation() const;

    /// Whether a scan at or below a directory waits until another edit is decided. Delayed moves do not count, since
    /// they wait for such scans themselves.
    bool waits_to_scan_in(const std::string& directory) const {
        const auto is_in = [&](const requested_scan& l) { return lies_in(l.target.path, directory); };
        return std::ranges::any_of(waiting_, [&](const auto& w) {
            return by_entry_.contains(w.first) && std::ranges::any_of(w.second, is_in);
        });
    }
    /// Whether the path leads into a directory whose move is delayed, or such a directory lies below it.
    bool delays_move_at(const std::string& path) const {
        return delayed_.any_of([&](entry_id directory) {
            const auto at = local_.path_of(directory);
            return at && (lies_in(*at, path) || lies_in(path, *at));
        });
    }

    // Results of the calls above. Each is returned once.
    std::vector<folder::command> take_commands() { return std::exchange(commands_, {}); }
    std::vector<requested_scan> take_scans() {
        asked_by_name_.clear();
        return std::exchange(scans_, {});
    }
    std::set<entry_id> take_stale() { return std::exchange(stale_, {}); }  ///< entries to be planned
    /// Displaced files whose edits are committed.
    std::vector<released_edit> take_released() { return std::exchange(released_, {}); }
    /// Displaced files whose edits were refused. They must be kept: the cluster does not have these edits.
    std::vector<std::string> take_refused() { return std::exchange(refused_, {}); }
    /// Entries whose records must be written again without an edit, for example because their stamps are trusted now.
    std::vector<entry_id> take_rerecorded() { return std::exchange(rerecorded_, {}); }
    /// Directories in which all recorded entries were found; may include the root. Record them only while no edit is
    /// undecided or unrecorded. Only then have all entries that left a directory been recorded.
    std::set<entry_id> take_listed() { return std::exchange(listed_, {}); }
    /// Directories that gained an entry since the last call.
    std::set<entry_id> take_filled() { return std::exchange(filled_, {}); }
    std::vector<held_entry> take_newly_held() { return std::exchange(newly_held_, {}); }
    std::vector<held_entry> take_found_again() { return std::exchange(found_again_, {}); }
    /// Decided entries that are not recorded yet.
    std::set<entry_id> take_unconfirmed() { return std::exchange(unconfirmed_, {}); }

private:
    LOCKSTEP_DECL void take_mount(const finding& found);
    LOCKSTEP_DECL void scan_between_writes(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void find_new(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void find_changed(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void find_replaced(const finding& found, const local_record& old, std::uint64_t generation);
    LOCKSTEP_DECL void find_moved(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void find_vanished(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL bool propose_removal(entry_id entry, const std::string& path, std::uint64_t generation);
    LOCKSTEP_DECL void keep(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void end_hold(entry_id entry);
    LOCKSTEP_DECL std::uint64_t files_below(entry_id entry) const;
    LOCKSTEP_DECL std::vector<entry_id> held_below(const std::string& path) const;
    LOCKSTEP_DECL void scan_other_names(const local_record& old, std::uint64_t generation);
    LOCKSTEP_DECL void refresh(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void wait_for_directory(entry_id entry, const std::string& path, std::uint64_t generation);
    LOCKSTEP_DECL bool wait_for_arriving(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL bool wait_for_records_above(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL bool is_in_delayed(entry_id directory) const;
    LOCKSTEP_DECL std::optional<entry_id> kept_for_successor(entry_id entry) const;
    LOCKSTEP_DECL bool clear_the_place(const finding& found, const folder::placement& where, entry_id mover, bool delay,
                                       std::uint64_t generation);
    LOCKSTEP_DECL bool remove_below(entry_id directory, std::uint64_t generation);
    LOCKSTEP_DECL bool wait_for_busy_below(entry_id directory, entry_id top, std::uint64_t generation);
    LOCKSTEP_DECL void decided_create(log_index index, const folder::command& command, const folder::outcome& outcome,
                                      const folder::tree& committed);
    LOCKSTEP_DECL bool become(entry_id id, entry_id other, const folder::tree& committed);
    LOCKSTEP_DECL void take_versions(entry_id entry, const folder::tree& committed);

    /// Adds the fields that all commands have, assigns the sequence number, and remembers the command.
    LOCKSTEP_DECL void propose(folder::command command, std::uint64_t generation, std::string staged = {});
    entry_id next_id() const { return {session_, next_sequence_}; }
    static LOCKSTEP_DECL folder::command describe(const finding& found, folder::operation what);
    /// The move of a recorded or committed entry to `where`.
    template <class Entry>
    static folder::command move_to(const folder::placement& where, const Entry& moved) {
        folder::command command;
        command.what = folder::operation::move;
        command.entry = moved.id;
        command.type = moved.type;
        command.placement_base = moved.placement_version;
        command.where = where;
        return command;
    }
    static LOCKSTEP_DECL void set_what_changed(folder::command& command, const local_record& known);
    LOCKSTEP_DECL std::optional<folder::placement> placement_of(const std::string& path) const;
    LOCKSTEP_DECL local_record record_of(const finding& found, entry_id id, const folder::placement& where) const;
    LOCKSTEP_DECL void put(const local_record& record);
    LOCKSTEP_DECL void move_skipped(const std::string& from, const std::optional<std::string>& to);
    LOCKSTEP_DECL void forget(entry_id entry);
    LOCKSTEP_DECL void drop(entry_id entry);
    LOCKSTEP_DECL folder::version version_seen(const local_record& record) const;
    LOCKSTEP_DECL void free(entry_id entry);

    void scan_again(scan_target target, duration after, std::uint64_t generation) {
        scans_.push_back({std::move(target), after, generation});
    }
    /// Requests another scan if the stamps of the file are not trusted yet. Only later barriers wait for it. An open
    /// file needs none: it is scanned when it is closed, and by each scan of the whole directory.
    void scan_once_trusted(const finding& found, std::uint64_t generation) {
        if (found.stamps_trusted || found.has_writer) return;
        // A file that may be open is read no more often than an open one.
        const duration after = found.maybe_open ? std::max(options_.racy, options_.open_file_interval) : options_.racy;
        scan_again({.path = found.path}, rescan_delay(found.trusted_in_ns, after), generation + 1);
    }
    void scan_when_decided(entry_id entry, const std::string& path, std::uint64_t generation) {
        scan_when_decided(entry, scan_target{.path = path, .grace_over = true}, generation);
    }
    LOCKSTEP_DECL void scan_when_decided(entry_id entry, scan_target target, std::uint64_t generation);
    LOCKSTEP_DECL void release_scans(entry_id entry);
    bool has_edit(entry_id entry) const { return by_entry_.contains(entry) || delayed_.contains(entry); }
    LOCKSTEP_DECL void scan_when_parent_known(const std::string& path, std::uint64_t generation);

    /// An entry that recent scans did not find at its path.
    struct absence {
        unsigned times = 0;
        bool elsewhere = false;    ///< a scan has found the entry at another path since
        std::string seen_at;       ///< that other path
        bool asked_there = false;  ///< the other path was scanned once more
        bool removed = false;      ///< there is evidence that somebody removed the entry
    };
    /// A directory that is at a path where another one is recorded.
    struct arriving_directory {
        entry_id waits_for;
        bool scanned = false;  ///< the current scan covers the path, and began after the decision
    };
    LOCKSTEP_DECL bool scan_new_path_first(const finding& found, std::uint64_t generation);
    static LOCKSTEP_DECL bool believed(const finding& found, const absence& gone);

    tracker_options options_;
    session_id session_;
    std::uint64_t next_sequence_ = 1;
    local_tree local_;
    std::map<std::uint64_t, undecided> undecided_;  // by sequence number
    std::uint64_t proposal_bytes_ = 0;
    std::map<entry_id, std::uint64_t> by_entry_;  // at most one undecided command for each entry
    delayed_moves delayed_;
    std::map<std::string, arriving_directory> arriving_;       // by path
    std::map<entry_id, std::vector<requested_scan>> waiting_;  // scans that wait until the entry's command is decided
    std::map<entry_id, absence> missing_;
    std::map<entry_id, std::string> blocked_;     // entries whose content cannot be proposed, with their paths
    std::map<entry_id, held_entry> held_;         // entries whose `held` is not none
    std::set<entry_id> drifted_;                  // entries whose state on the disk was not recorded
    std::map<entry_id, folder::version> unseen_;  // after adopted(): the version that the last scan saw
    std::set<entry_id> freed_;                    // entries that were blocked before the current scan
    std::map<std::string, skip_reason> skipped_;  // by path

    std::vector<folder::command> commands_;
    std::vector<requested_scan> scans_;
    // Inode and scan generation of files whose other hard links already have scan requests.
    std::set<std::pair<std::uint64_t, std::uint64_t>> asked_by_name_;
    std::set<entry_id> stale_;
    std::set<entry_id> unconfirmed_;
    std::vector<entry_id> rerecorded_;
    std::set<entry_id> listed_;
    std::set<entry_id> filled_;
    std::vector<held_entry> newly_held_;
    std::vector<held_entry> found_again_;
    std::vector<released_edit> released_;
    std::vector<std::string> refused_;
};

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/sync/impl/decided_edits.ipp>
#include <lockstep/sync/impl/directory_moves.ipp>
#include <lockstep/sync/impl/edit_tracker.ipp>
#include <lockstep/sync/impl/missing_entries.ipp>
#endif
