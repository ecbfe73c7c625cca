// Turns the scanner's findings into commands. Updates the local tree when a command is decided (committed and applied).
// Does no I/O: callers pass in findings and outcomes, and take out commands and requests for scans.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/edits/announced_rights.hpp>
#include <lockstep/folder/mirror/edits/delayed_moves.hpp>
#include <lockstep/folder/mirror/edits/edit_syncs.hpp>
#include <lockstep/folder/mirror/edits/former_inodes.hpp>
#include <lockstep/folder/mirror/edits/gone_versions.hpp>
#include <lockstep/folder/mirror/edits/lost_edits.hpp>
#include <lockstep/folder/mirror/edits/opened_directories.hpp>
#include <lockstep/folder/mirror/edits/opening.hpp>
#include <lockstep/folder/mirror/edits/removed_directories.hpp>
#include <lockstep/folder/mirror/edits/torn_files.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/skip_reason.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/move_order.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// A request to scan a path after a delay. `generation` is the barrier generation, a counter that each barrier
/// increments. A barrier waits only for scans of its own generation and earlier ones.
struct requested_scan {
    scan_target target;
    duration after{};
    std::uint64_t generation = 0;
};

struct tracker_options {
    duration settle = std::chrono::milliseconds(30);
    duration open_file_interval = std::chrono::seconds(1);
    duration racy = std::chrono::milliseconds(60);   ///< minimum age of a trusted timestamp
    duration unreadable = std::chrono::seconds(10);  ///< time before an unreadable file is tried again
    /// After this number of scans, a file that is still being written is read as it is.
    unsigned changing_scans_max = 5;
    duration absent_disk = std::chrono::seconds(1);  ///< pause between checks for an unmounted volume
    std::size_t removals_at_once = 256;              ///< below one removed directory
};

/// A proposed edit whose outcome is not known yet.
struct undecided {
    folder::command command;  ///< without its content
    content_hash manifest;    ///< the manifest's hash, for a chunked file
    std::uint64_t bytes = 0;  ///< size of the manifest or inline content
    std::uint64_t generation = 0;
    std::uint64_t scanned_in = 0;  ///< for an edit of a known file: as in its finding
    /// For an edit of a displaced file (see displaced_item): the file's name in staging. Otherwise empty.
    std::string staged;
    /// For a command that settles a conflict, and that the local tree does not show: the file on this disk that it is
    /// about, such as the one whose save goes to this node's conflict copy. Otherwise root_entry.
    entry_id saved_file;

    /// The entry that is busy until the command is decided.
    entry_id subject() const noexcept { return saved_file == root_entry ? command.entry : saved_file; }
};

/// A file or directory that is missing on this node without evidence that a user removed it. The other nodes keep it.
struct held_entry {
    hold why = hold::none;
    std::string path;
    std::uint64_t files = 0;  ///< number of files and symlinks below a directory; otherwise 1
    file_status mount_point;  ///< stat result of an unmounted volume's mount point; inode 0: unknown
};

inline std::string explain(const held_entry& held) {
    const std::string files = std::to_string(held.files) + (held.files == 1 ? " file" : " files");
    switch (held.why) {
        case hold::disk_absent: return "its disk is not mounted; the other nodes keep " + files;
        case hold::covered: return "something else is mounted over it; the other nodes keep " + files;
        case hold::stranded:
            return "it was moved into the mount point of an absent disk; the other nodes keep " + files;
        default: return "it is missing, but nobody removed it; the other nodes keep " + files;
    }
}

/// The edit in the staging file `staged` was committed at log index `index`, as the content of `entry`.
struct released_edit {
    std::string staged;
    entry_id entry;
    log_index index;
    friend bool operator==(const released_edit&, const released_edit&) = default;
};

/// What an event or a search of the whole tree has shown of an entry that has left its path.
enum class whereabouts : std::uint8_t { unknown, gone, elsewhere };

class edit_tracker {
public:
    /// An edit whose result `*committed` already has is recorded, and not proposed.
    explicit edit_tracker(tracker_options o = {}, const folder::tree* committed = nullptr)
        : options_(o), committed_(committed) {}

    /// Call first. `session` is the session of this run, and `local` describes the files on the disk.
    void start(session_id session, local_tree local, detail::torn_files torn = {}) {
        torn_ = std::move(torn);
        session_ = session;
        local_ = std::move(local);
        local_.for_each_held([this](const local_record& record) {
            // A held entry below a parked directory has no path at the moment, but its hold goes on.
            const std::string path = local_.last_path_of(record.id).value_or(record.where.name);
            held_[record.id] = {record.held, path, files_below(record.id), {}};
        });
        local_.for_each_mount_or_held([this](const local_record& record, const std::string&) {
            if (record.held != hold::none) return;
            // Have the mounted volume identified if it has no volume number yet, or may be a Btrfs subvolume. Older
            // journal formats lack the subvolume flag.
            if (record.volume == 0 || (record.disk.inode == btrfs_top_inode && !record.subvolume))
                unconfirmed_.insert(record.id);
        });
    }

    session_id session() const noexcept { return session_; }
    const local_tree& local() const noexcept { return local_; }
    /// Empty if local() has no directory above the path.
    LOCKSTEP_DECL std::optional<folder::placement> placement_of(const std::string& path) const;
    /// Entries whose name in local() is a temporary one that was made up for a command, and is not on this disk.
    const std::set<entry_id>& made_up_names() const noexcept { return made_up_; }

    /// Call before find(). Remembers a directory with a temporary mode that has left its path.
    LOCKSTEP_DECL void note_replaced_directory(const finding& found);
    /// Handles one difference that a scan found between the disk and local(). `committed` shows the conflicts that
    /// earlier edits of the file have met.
    LOCKSTEP_DECL void find(const finding& found, std::uint64_t generation, const folder::tree& committed = {});
    /// See announced_rights::add(). Without `rights`, forgets those of the path.
    bool announce(const std::string& path, std::optional<rights_announcement> rights) {
        announced_.forget(path);
        return !rights || announced_.add(path, std::move(*rights), local_);
    }
    /// For the first scan after the journal was lost. If a seemingly new file equals the committed file at its path,
    /// adds it to the local tree without a proposal, and returns true. A proposal would create a new version, with
    /// which other nodes' edits of the current version would conflict.
    LOCKSTEP_DECL bool recognise(const finding& found, std::uint64_t generation, const folder::tree& committed);
    /// Reads a large file that is open for writing after `open_file_interval`, even if the file is still open then.
    void read_later(const finding& found, std::uint64_t generation) {
        scan_again({.path = found.path,
                    .written = open_file::take,
                    .changing = found.changing,
                    .changing_since = found.changing_since},
                   options_.open_file_interval, generation);
    }
    /// Call for a file that was read, and whose edit must wait. A power failure then does not make it a conflict copy.
    /// `committed_there` is the entry that has the path in the cluster.
    LOCKSTEP_DECL void note_read(const finding& found, std::optional<entry_id> committed_there = {});
    /// Call for a finding that is not passed to find(). Earlier scans that missed the entry then no longer count.
    void found_at_its_path(entry_id entry) { missing_.erase(entry); }
    /// Whether a scan has missed the entry, and its removal or move is not proposed yet.
    bool is_missing(entry_id entry) const { return missing_.contains(entry); }
    /// The answer lasts until a scan finds the entry again.
    void located(entry_id entry, whereabouts result) { missing_[entry].located = result; }
    whereabouts whereabouts_of(entry_id entry) const {
        return is_missing(entry) ? missing_.at(entry).located : whereabouts::unknown;
    }
    /// Proposes a user's edit of a file that this node has replaced or removed, and that is still in staging. Returns
    /// false if an earlier command for the file is undecided: try again later. The edit amends `copy`, if given.
    LOCKSTEP_DECL bool find_displaced(const displaced_item& item, finding found, std::uint64_t generation,
                                      const folder::entry* copy = nullptr);
    /// Call when a command of this session was decided.
    LOCKSTEP_DECL void decided(log_index index, const folder::command& command, const folder::outcome& outcome,
                               const folder::tree& committed);
    /// Call after installing a snapshot that includes this session's commands up to sequence number `last`. A snapshot
    /// has no outcomes, so they are inferred from `committed`.
    LOCKSTEP_DECL void decided_in_snapshot(log_index index, std::uint64_t last, const folder::tree& committed);
    /// Proposes each delayed directory move once the edits inside the directory are proposed. `unread_in(path)` returns
    /// how much is still to be read below `path`.
    LOCKSTEP_DECL void propose_moves(time_point now, const std::function<unread(const std::string&)>& unread_in);
    /// Proposes to rename an entry from its temporary_name() back to its original name. Does nothing if the entry has a
    /// pending edit, or if the local tree does not have the temporary name.
    LOCKSTEP_DECL void restore_name(entry_id entry, const folder::tree& committed, std::uint64_t generation);
    const delayed_moves& delayed() const noexcept { return delayed_; }
    /// Ends the openings (opening.hpp) whose earlier edits are proposed. Call between scans, before propose_moves().
    LOCKSTEP_DECL opening_progress advance_openings(time_point now, const pending_reads& pending);
    std::size_t openings() const noexcept { return openings_.size(); }
    LOCKSTEP_DECL std::optional<held_opening> held_opening_of(entry_id entry) const;
    LOCKSTEP_DECL std::map<entry_id, held_opening> held_openings() const;
    LOCKSTEP_DECL bool has_opening_in(const std::string& directory) const;
    LOCKSTEP_DECL bool is_in_opening(entry_id entry) const;
    /// Call when a scan has found a directory as its record has it. If its new rights were waiting, a user has taken
    /// them back. The next opening must not continue that wait, since it has new secrets to wait for.
    LOCKSTEP_DECL void found_unopened(const std::string& directory);
    /// Whether all edits that scans have found are decided.
    bool idle() const noexcept { return undecided_.empty() && delayed_.empty() && openings_.empty(); }
    /// If the cluster removed a directory and created `anew` at the same path, reuses the directory on the disk for
    /// `anew`, so that the files in it need not move. Returns false in any other case.
    LOCKSTEP_DECL bool adopt_directory(entry_id anew, const folder::tree& committed);
    /// Whether adopt_directory() would keep an owner, an ACL or attributes that `anew` does not replace, so that this node
    /// alone would have them. That happens if a node without these options has made `anew`.
    LOCKSTEP_DECL bool needs_new_directory(entry_id anew, const folder::tree& committed) const;
    /// Takes the link that this disk has at the place of the link `anew` for an old version of it, so that one rename
    /// replaces it. Returns false if it cannot. Precondition: the cluster has removed the entry that has this place.
    LOCKSTEP_DECL bool adopt_link(const folder::entry& anew);
    /// If `copy` is a conflict copy of this node that is not at its place yet: the file in which the user has saved it.
    /// A later edit of that file may still amend or withdraw the copy.
    LOCKSTEP_DECL std::optional<entry_id> file_behind_copy(entry_id copy, const folder::tree& committed) const;
    /// Call before planning the disk steps for an entry. If the cluster removed the top directory of an empty,
    /// unmounted volume, only the mount point is left to remove. Puts the mount point's inode into the local record, so
    /// that the removal finds the directory that it expects.
    LOCKSTEP_DECL void adopt_mount_point(entry_id entry, const folder::tree& committed);
    /// Call before a batch with the directories that it makes, and with none when it has ended.
    void makes(std::set<entry_id> directories) { being_made_ = std::move(directories); }
    /// Call before a step that leads to `record`. Returns whether there are notes and syncs that must precede it.
    LOCKSTEP_DECL bool prepare_to_place(const local_record& record);
    /// Call placed() after this node has written an entry to the disk, and removed() after it has removed one.
    LOCKSTEP_DECL void placed(const local_record& record);
    LOCKSTEP_DECL void removed(entry_id entry);
    /// Whether the disk must be visited before the entry's record goes to the journal. No proposal has made a new inode
    /// or stat result durable if it led to no command. A mounted volume needs a number.
    bool needs_sync(entry_id entry) const {
        const known_record record = local_.find(entry);
        return drifted_.contains(entry) || (record && record->disk.mount == mount_point::yes);
    }
    /// Call after the entry was made durable, and its local record written to the journal.
    void recorded(entry_id entry) {
        drifted_.erase(entry);
        // A proposal stored before 0.6 may not be durable, so only a read shows that a doubted file has survived.
        if (const known_record record = local_.find(entry); !record || !record->doubted) unseen_.erase(entry);
    }
    /// Call when the disk holds the committed state of the entry. See local_tree::share().
    void share(entry_id entry, const folder::tree& committed) {
        local_.share(entry, committed);
        bases_.forget(entry);
    }
    /// The modes of the directories above `path`, as users gave them: without this node's temporary changes.
    LOCKSTEP_DECL folder::detail::parent_modes modes_above(entry_id parent, const std::string& path) const;
    /// Stores the volume number (volume_identity.hpp) in the local record of the volume's top directory.
    void identified(entry_id mount, std::uint64_t volume, bool subvolume) {
        known_record record = local_.find(mount);
        if (!record || (record->volume == volume && record->subvolume == subvolume)) return;
        record->volume = volume;
        record->subvolume = subvolume;
        local_.put(*record);
    }
    /// Call when a new committed version has the content that is already on the disk, so nothing is written. A user may
    /// have edited or removed the file just before, unaware of the new version. So until a scan sees the file again,
    /// commands keep the old base version. Otherwise they could destroy the only copy of the content.
    LOCKSTEP_DECL void adopted(const local_record& record);

    gone_versions& gone_everywhere() noexcept { return gone_; }

    /// Has the writer set the entry's rights again, although its record has the committed ones.
    void outdate_rights(entry_id entry) {
        local_record record = *local_.find(entry);
        record.has_outdated_rights = true;
        local_.put(record);
        plan_again(entry);
    }
    void plan_again(entry_id entry) { stale_.insert(entry); }

    /// Has a scan read the file, even if its timestamps are unchanged. Damaged bytes become a conflict copy.
    void suspect(entry_id file, std::uint64_t generation) {
        set_suspect(file, true);
        if (auto path = local_.path_of(file))
            scan_again({.path = std::move(*path), .written = open_file::between_writes}, {}, generation);
    }
    /// Like suspect(), for a file that was seen to differ. The suspicion outlasts a restart.
    void distrust(entry_id file, std::uint64_t generation) {
        const known_record known = local_.find(file);
        if (known && !known->suspect && !drifted_.contains(file)) rerecorded_.push_back(file);
        suspect(file, generation);
    }
    /// Call if a program may have written to a file without changing its timestamps. The next scan reads the file, and
    /// a difference is an edit. Returns false if that was so already.
    bool may_be_written(entry_id file) {
        known_record record = local_.find(file);
        if (!record || record->type != folder::entry_type::file) return false;
        if (!record->stamps_trusted && (!record->suspect || record->doubted)) return false;
        record->stamps_trusted = record->unverified = record->suspect = false;
        local_.put(*record);
        return true;
    }
    /// Call when a file has been found to have the hash of `read`, which was its record then.
    void verified(const local_record& read) {
        known_record record = local_.find(read.id);
        if (!record || !record->unverified || !same_state(record->disk, read.disk)) return;
        record->unverified = false;
        local_.put(*record);
        if (!drifted_.contains(read.id)) rerecorded_.push_back(read.id);
    }
    /// Whether an earlier run has taken these bytes for an edit, and could not propose it.
    bool has_read_before(const finding& found, const local_record& known) const {
        return torn_.is_whole(found, known, local_);
    }
    /// Takes a record from scan_result::doubted, unless the file has got a newer one meanwhile.
    void doubt(const local_record& file) {
        known_record record = local_.find(file.id);
        if (!record || record->disk != file.disk) return;
        record->stamps_trusted = file.stamps_trusted;
        record->doubted = file.doubted;
        record->unverified = file.unverified;
        local_.put(*record);
        torn_.cut();
    }
    /// Call for a damaged file that needs no repair.
    void end_suspicion(entry_id file) { set_suspect(file, false); }

    bool has_command(entry_id entry) const { return by_entry_.contains(entry); }
    /// Whether a command for the entry is undecided, or its move is delayed.
    bool has_edit(entry_id entry) const { return by_entry_.contains(entry) || delayed_.contains(entry); }
    /// Whether this node must not write, move or remove the file or directory. Either a user's edit of it is pending or
    /// cannot be proposed, or it is missing (see held_entry), or another local record has the same inode.
    bool is_busy(entry_id entry) const {
        return has_edit(entry) || openings_.contains(entry) || blocked_.contains(entry) || held_.contains(entry) ||
               is_contested(entry);
    }
    /// Whether the local record may be written to the journal. Like !is_busy(), but allows a missing entry (see
    /// held_entry) without a pending edit.
    bool may_be_recorded(entry_id entry) const { return held_.contains(entry) ? !has_edit(entry) : !is_busy(entry); }
    bool is_contested(entry_id entry) const {
        const known_record record = local_.find(entry);
        return record && record->type != folder::entry_type::directory && local_.rival(*record);
    }
    /// Call when a scan found that the file at `path` matches its local record. A second local record with the same
    /// inode must then be outdated. Erases the second record if no scan can correct it, because it is held or its
    /// directory is in staging. That entry is then written again, or found as a new file.
    LOCKSTEP_DECL void found_as_known(const std::string& path);
    /// If two local records have the same inode and neither has a path to scan, no scan can tell which is right. Then
    /// erases the local record of `entry` and returns true.
    LOCKSTEP_DECL bool forget_if_unreachable(entry_id entry);
    const std::map<std::uint64_t, undecided>& proposals() const noexcept { return undecided_; }
    /// The sequence number of the last proposal; 0 if there is none.
    std::uint64_t last_proposed() const noexcept { return next_sequence_ - 1; }
    /// Uses up a sequence number, for a command of the session that is no edit.
    std::uint64_t take_sequence() noexcept { return next_sequence_++; }
    /// Total size of the contents of undecided commands.
    std::uint64_t proposal_bytes() const noexcept { return proposal_bytes_; }
    const std::map<std::string, skip_reason>& skipped() const noexcept { return skipped_; }
    /// Lists a file as skipped if it changed during every read. `changing` is the number of such scans in a row.
    LOCKSTEP_DECL void skip_if_always_changing(const std::string& path, unsigned changing);
    /// Names the first file within `path` that is skipped as always changing, for a message. Empty if there is none.
    LOCKSTEP_DECL std::string written_without_end(const std::string& path = {}) const;
    /// Entries whose path has a file that cannot be proposed, such as an unreadable one. It must not be overwritten.
    const std::map<entry_id, std::string>& blocked() const noexcept { return blocked_; }
    /// Call when a scan of a directory found every name that the local tree has in that directory.
    LOCKSTEP_DECL void found_complete(const complete_listing& found);

    /// Directories that the cluster has removed, and in which a scan found ignored names.
    const std::set<entry_id>& with_ignored() const noexcept { return with_ignored_; }
    /// Adds a directory to with_ignored(), or takes it out. Its removal and those above it are then planned again.
    LOCKSTEP_DECL void set_holds_ignored(entry_id directory, bool holds);

    /// Entries that are missing without evidence of a removal, or whose volume is not mounted.
    const std::map<entry_id, held_entry>& held() const noexcept { return held_; }
    /// Proposes to remove the missing entries (see held()) at or below `path`, and returns their number. The cluster
    /// keeps any that were edited meanwhile. An empty path selects all except those missing because of a mount or
    /// unmount.
    LOCKSTEP_DECL std::size_t accept_removals(const std::string& path, std::uint64_t generation);
    /// Lets this node restore the missing entries (see held()) at or below `path`. Returns their number.
    LOCKSTEP_DECL std::size_t restore_removals(const std::string& path);
    /// Proposes a directory in the place of one that the cluster has removed, but that is still on this disk.
    /// adopt_directory() later takes it for the new one.
    LOCKSTEP_DECL void propose_again(entry_id directory, std::uint64_t generation);
    /// Proposes to remove an entry from the cluster, and leaves its file on this disk. Does nothing if this disk lacks
    /// it, or if it has children that stay. Returns false if an earlier edit of it must be decided first.
    /// Precondition: an ignore rule matches its path, and no batch of writes is running.
    LOCKSTEP_DECL bool untrack(const folder::entry& entry, const folder::tree& committed, std::uint64_t generation);
    bool is_untracking(entry_id entry) const { return untracking_.contains(entry); }

    /// Call before passing a scan's findings to find(), and call scan_ended() afterwards. Removes the scanned paths
    /// from skipped() and blocked(); find() adds a path again if its problem persists.
    LOCKSTEP_DECL void forget_skipped(const scan_target& target);
    LOCKSTEP_DECL void scan_ended();
    LOCKSTEP_DECL void read_ended();  ///< like scan_ended(), for a large file; a scan may be running
    /// The oldest barrier generation among undecided commands, delayed moves and the scans that wait for either.
    /// Leaves out the held_openings().
    LOCKSTEP_DECL std::optional<std::uint64_t> oldest_generation() const;

    /// Whether a scan at or below a directory waits until another edit is decided. Delayed moves do not count, since
    /// they wait for such scans themselves.
    bool waits_to_scan_in(const std::string& directory) const {
        const auto is_in = [&](const requested_scan& l) { return lies_in(l.target.path, directory); };
        return std::ranges::any_of(waiting_, [&](const auto& w) {
            return by_entry_.contains(w.first) && std::ranges::any_of(w.second, is_in);
        });
    }
    /// Whether a scan of `path`, or of a directory above it, waits for a decision or for a delayed move.
    bool waits_to_scan_above(const std::string& path) const {
        const auto is_above = [&](const requested_scan& l) { return lies_in(path, l.target.path); };
        return std::ranges::any_of(waiting_, [&](const auto& w) { return std::ranges::any_of(w.second, is_above); });
    }
    /// Whether `path` is at or below a directory that was moved there, and cannot be read before a command is decided.
    bool is_arriving(const std::string& path) const {
        return std::ranges::any_of(arriving_, [&](const auto& directory) { return lies_in(path, directory.first); });
    }
    /// Whether `path` is at, below or above a directory whose move is delayed.
    bool delays_move_at(const std::string& path) const {
        return delayed_.any_of([&](entry_id directory) {
            const auto at = local_.path_of(directory);
            return at && (lies_in(*at, path) || lies_in(path, *at));
        });
    }

    // Results of the calls above. Each is returned once.
    std::vector<folder::command> take_commands() { return std::exchange(commands_, {}); }
    /// What the commands describe. It must be durable before they are sent.
    edit_syncs take_syncs() { return std::exchange(syncs_, {}); }
    /// Records for the journal. They must be durable before the commands are sent.
    std::vector<journal_record> take_notes() { return std::exchange(notes_, {}); }
    /// Paths of files that were proposed as conflict copies, because a power failure may have torn them.
    std::vector<std::string> take_torn() { return std::exchange(torn_paths_, {}); }
    /// Paths of files that have won against an edit of this node, and admit fewer people than its user meant to.
    std::vector<std::string> take_private_winners() { return std::exchange(private_winners_, {}); }
    std::vector<requested_scan> take_scans() {
        asked_by_name_.clear();
        for (const entry_id entry : std::exchange(shown_, {})) release_scans(entry);
        return std::exchange(scans_, {});
    }
    std::set<entry_id> take_stale() { return std::exchange(stale_, {}); }  ///< entries to plan disk steps for
    /// Files in staging whose edits were committed.
    std::vector<released_edit> take_released() { return std::exchange(released_, {}); }
    /// Files in staging whose edits the cluster refused. Do not delete them: each is the only copy of its edit.
    std::vector<std::string> take_refused() { return std::exchange(refused_, {}); }
    /// Entries to write to the journal again without an edit, for example because their timestamps became trusted.
    std::vector<entry_id> take_rerecorded() { return std::exchange(rerecorded_, {}); }
    /// Directories that were passed to found_complete(); may include the root. Write them to the journal only after all
    /// edits are there. Otherwise the journal could call a directory complete while it still lists a removed file, and
    /// after a restart that file would seem lost instead of removed.
    std::set<entry_id> take_listed() { return std::exchange(listed_, {}); }
    /// Directories that gained an entry since the last call.
    std::set<entry_id> take_filled() { return std::exchange(filled_, {}); }
    std::vector<held_entry> take_newly_held() { return std::exchange(newly_held_, {}); }
    std::vector<held_entry> take_found_again() { return std::exchange(found_again_, {}); }
    /// Entries whose decided state must still be written to the journal.
    std::set<entry_id> take_unconfirmed() { return std::exchange(unconfirmed_, {}); }

    /// Asserts that the undecided commands, the waiting scans, the holds and the local tree agree with each other. For
    /// tests and the simulator. Complexity: O(n log n) in the number of local records and undecided commands.
    LOCKSTEP_DECL void check_invariants() const;

private:
    LOCKSTEP_DECL void check_undecided() const;
    LOCKSTEP_DECL void check_held() const;
    LOCKSTEP_DECL bool may_close(const finding& found) const;
    LOCKSTEP_DECL void take_mount(const finding& found);
    LOCKSTEP_DECL void scan_between_writes(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void find_new(const finding& found, std::uint64_t generation, const folder::tree& committed);
    LOCKSTEP_DECL void find_changed(const finding& found, std::uint64_t generation, const folder::tree& committed = {});
    LOCKSTEP_DECL void propose_save(folder::command save, const local_record& old, const folder::tree& committed,
                                    std::uint64_t generation);
    LOCKSTEP_DECL void amend_copy(folder::command save, const folder::entry& copy, bool is_undone,
                                  const folder::tree& committed, std::uint64_t generation);
    LOCKSTEP_DECL void withdraw(const folder::entry& copy, const folder::tree& committed, std::uint64_t generation,
                                entry_id saved_file);
    LOCKSTEP_DECL void follow_lost_edits(const folder::command& command, const folder::outcome& outcome,
                                         const folder::tree& committed, std::uint64_t generation);
    LOCKSTEP_DECL bool leave_winner_behind(const local_record& file, const std::string& path,
                                           const folder::tree& committed, std::uint64_t generation);
    LOCKSTEP_DECL void propose_mode(folder::command change, const local_record& old, const folder::tree& committed,
                                    std::uint64_t generation);
    LOCKSTEP_DECL void close_winner(entry_id file, const folder::tree& committed, std::uint64_t generation);
    LOCKSTEP_DECL void withdraw_removed_save(const detail::edit_base& refused, const folder::tree& committed,
                                             std::uint64_t generation);
    LOCKSTEP_DECL void settle_successor(const std::string& path, const folder::tree& committed,
                                        std::uint64_t generation);
    LOCKSTEP_DECL void propose_committed_move(const folder::entry& entry, const folder::placement& where,
                                              const folder::tree& committed, std::uint64_t generation);
    LOCKSTEP_DECL bool find_returned(const finding& found, local_record record, const folder::tree& committed,
                                     std::uint64_t generation);
    LOCKSTEP_DECL void find_replaced(const finding& found, const local_record& old, std::uint64_t generation);
    LOCKSTEP_DECL void find_moved(const finding& found, std::uint64_t generation, const folder::tree& committed);
    LOCKSTEP_DECL void order_move_and_rights(const finding& found, const local_record& old, std::uint64_t generation);
    LOCKSTEP_DECL void narrow_first(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL void propose_delayed(const delayed_moves::step& step);
    LOCKSTEP_DECL void propose_rights_first(const finding& found, const local_record& old, std::uint64_t generation);
    LOCKSTEP_DECL void find_vanished(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL bool propose_removal(entry_id entry, const std::string& path, std::uint64_t generation);
    LOCKSTEP_DECL void remove_gone_at(const folder::placement& where, std::uint64_t generation);
    LOCKSTEP_DECL void hold_missing(const finding& found, std::uint64_t generation);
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
    LOCKSTEP_DECL void list_below(entry_id directory, std::size_t count_max, std::vector<entry_id>& ids) const;
    LOCKSTEP_DECL void remove_leaf(entry_id entry, std::string path, std::uint64_t generation);
    LOCKSTEP_DECL bool wait_for_busy_below(entry_id directory, entry_id top, std::uint64_t generation);
    LOCKSTEP_DECL void take_outcome(log_index index, const folder::command& command, const undecided& proposal,
                                    const folder::outcome& outcome, const folder::tree& committed);
    LOCKSTEP_DECL void decided_create(const folder::command& command, const folder::outcome& outcome,
                                      const folder::tree& committed);
    LOCKSTEP_DECL void skip_refused(entry_id entry);
    LOCKSTEP_DECL bool has_own_file(entry_id entry, const std::string& path) const;
    LOCKSTEP_DECL void untracked(const folder::command& removal);
    LOCKSTEP_DECL bool change_id(entry_id id, entry_id other, const folder::tree& committed);
    LOCKSTEP_DECL void take_versions(entry_id entry, const folder::tree& committed);

    struct postponed_paths {
        std::set<std::string> for_decision;
        std::set<std::string> for_move;
    };
    LOCKSTEP_DECL folder::detail::access_change access_by_move(entry_id entry, const folder::placement& where) const;
    static LOCKSTEP_DECL folder::detail::access_change access_by_rights(const finding& found, const local_record& old);
    LOCKSTEP_DECL bool has_entries(entry_id directory) const;
    LOCKSTEP_DECL void begin_opening(const finding& found, bool shuts_out, std::uint64_t generation);
    LOCKSTEP_DECL void end_opening(entry_id entry);
    LOCKSTEP_DECL bool waits_to_open(const finding& found, const local_record& old, std::uint64_t generation);
    LOCKSTEP_DECL bool can_close_replaced(const finding& found, const folder::tree& committed) const;
    LOCKSTEP_DECL void close_replaced(const finding& found, const folder::tree& committed, std::uint64_t generation);
    LOCKSTEP_DECL bool waits_for_closing(const finding& found, const folder::tree& committed, std::uint64_t generation);
    LOCKSTEP_DECL void visit_anew(entry_id entry, opening& o);
    LOCKSTEP_DECL void revisit_moved(const local_record& moved);
    LOCKSTEP_DECL bool visit_next(entry_id top, opening& o, time_point now, const pending_reads& pending,
                                  const postponed_paths& postponed);
    LOCKSTEP_DECL std::set<entry_id> move_out_of_openings();
    LOCKSTEP_DECL void free_names_of_openings();
    LOCKSTEP_DECL postponed_paths list_postponed() const;
    LOCKSTEP_DECL bool is_out_of_reach(entry_id entry, const std::string& path) const;
    LOCKSTEP_DECL bool hides_edit(entry_id file, const std::string& path) const;
    template <class F>
    void for_openings_above(entry_id directory, F f);

    /// Adds the fields that all commands have, assigns the sequence number, and remembers the command.
    LOCKSTEP_DECL void propose(folder::command command, std::uint64_t generation, std::string staged = {},
                               entry_id saved_file = root_entry);
    LOCKSTEP_DECL bool record_if_shown(const folder::command& command);
    LOCKSTEP_DECL void note_proposal(const folder::command& command, entry_id entry);
    LOCKSTEP_DECL void note_state(entry_id entry);
    LOCKSTEP_DECL std::optional<entry_id> note_former_occupant(const local_record& record);
    LOCKSTEP_DECL void note_if_empty(const finding& found);
    LOCKSTEP_DECL void sync_found(const finding& found, const local_record& record, bool has_new_name);
    LOCKSTEP_DECL void sync_names_in(entry_id directory);
    LOCKSTEP_DECL void sync_way_to(entry_id directory);
    /// Why new bytes at the path of `old` must not replace the committed version.
    enum class flaw : std::uint8_t { none, damaged, torn };
    LOCKSTEP_DECL flaw flaw_of(const finding& found, const local_record& old) const;
    LOCKSTEP_DECL void keep_off_the_name(folder::command& command, folder::version base) const;
    entry_id next_id() const { return {session_, next_sequence_}; }
    static LOCKSTEP_DECL folder::command describe(const finding& found, folder::operation what);
    /// The command that moves an entry of the local or committed tree to `where`.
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
    LOCKSTEP_DECL local_record record_of(const finding& found, entry_id id, const folder::placement& where) const;
    LOCKSTEP_DECL void put(const local_record& record);
    LOCKSTEP_DECL void move_skipped(const std::string& from, const std::optional<std::string>& to);
    LOCKSTEP_DECL std::optional<entry_id> former_directory(entry_id anew, const folder::tree& committed) const;
    LOCKSTEP_DECL void forget(entry_id entry);
    LOCKSTEP_DECL void note_erased(entry_id entry);
    LOCKSTEP_DECL void drop(entry_id entry);
    LOCKSTEP_DECL folder::version version_seen(const local_record& record) const;
    LOCKSTEP_DECL void unblock(entry_id entry);
    LOCKSTEP_DECL void plan_from(entry_id directory);

    void set_suspect(entry_id file, bool is_suspect) {
        known_record record = local_.find(file);
        if (!record) return;
        record->suspect = is_suspect && writes_leave_trace(*record);
        local_.put(*record);
    }
    void scan_again(scan_target target, duration after, std::uint64_t generation) {
        scans_.push_back({std::move(target), after, generation});
    }
    /// The barrier generation for a scan that follows from `found`, and may request itself without end. No barrier from
    /// before `found` waits for it. Otherwise each round would let only one of them pass.
    static std::uint64_t for_later_barriers(const finding& found, std::uint64_t generation) noexcept {
        return std::max(generation + 1, found.scanned_in);
    }
    /// Requests another scan if the file's timestamps are too recent to reveal a further write. A file that is open
    /// for writing is scanned anyway: on close, and by each full scan.
    void scan_once_trusted(const finding& found, std::uint64_t generation) {
        if (found.stamps_trusted || found.has_writer) return;
        // If the kernel cannot tell whether the file is open, limit the rate of reads as for an open file.
        const duration after = found.maybe_open ? std::max(options_.racy, options_.open_file_interval) : options_.racy;
        scan_again({.path = found.path}, rescan_delay(found.trusted_in_ns, after),
                   for_later_barriers(found, generation));
    }
    void scan_when_decided(entry_id entry, const std::string& path, std::uint64_t generation) {
        scan_when_decided(entry, scan_target{.path = path, .grace_over = true}, generation);
    }
    LOCKSTEP_DECL void scan_when_decided(entry_id entry, scan_target target, std::uint64_t generation);
    LOCKSTEP_DECL void release_scans(entry_id entry);
    LOCKSTEP_DECL folder::detail::parent_modes last_modes_above(const displaced_item& item) const;
    LOCKSTEP_DECL static void merge_equal(std::vector<requested_scan>& scans);
    LOCKSTEP_DECL void scan_when_parent_known(const std::string& path, std::uint64_t generation);

    /// An entry that recent scans did not find at its path.
    struct absence {
        unsigned times = 0;
        bool elsewhere = false;    ///< a scan has found the entry at another path since
        std::string seen_at;       ///< that other path
        bool asked_there = false;  ///< the other path was scanned once more
        whereabouts located = whereabouts::unknown;
        bool removed = false;  ///< there is evidence that somebody removed the entry
        /// Rounds for which the removal has waited for other scans. A round ends once the commands before sequence
        /// number `round_ends` are decided.
        unsigned rounds = 0;
        std::uint64_t round_ends = 0;
        entry_id part_ends{};  ///< for a directory that is removed in parts: the entry of the latest removal
    };
    /// A directory that a user moved to a new path. The local tree follows once the command for `waits_for` is decided.
    struct arriving_directory {
        entry_id waits_for;
        bool scanned = false;  ///< the current scan covers the path, and began after the decision
    };
    LOCKSTEP_DECL bool scan_new_path_first(const finding& found, std::uint64_t generation);
    LOCKSTEP_DECL std::optional<entry_id> awaited_before_removal(entry_id entry, absence& gone) const;
    LOCKSTEP_DECL bool remove_part_of(const finding& directory, absence& gone, std::uint64_t generation);
    static LOCKSTEP_DECL bool has_left_its_path(const finding& found, const absence& gone);

    tracker_options options_;
    const folder::tree* committed_;
    session_id session_;
    std::uint64_t next_sequence_ = 1;
    local_tree local_;
    std::map<std::uint64_t, undecided> undecided_;  // by sequence number
    std::uint64_t proposal_bytes_ = 0;
    std::map<entry_id, std::uint64_t> by_entry_;  // at most one undecided command for each entry
    delayed_moves delayed_;
    std::map<entry_id, opening> openings_;
    std::set<entry_id> made_up_;
    std::map<std::string, arriving_directory> arriving_;       // by path
    std::map<entry_id, std::vector<requested_scan>> waiting_;  // scans that wait until the entry's command is decided
    std::map<entry_id, absence> missing_;
    std::map<entry_id, std::string> blocked_;     // entries whose content cannot be proposed, with their paths
    std::map<entry_id, held_entry> held_;         // entries that are missing, but do not count as removed
    std::set<entry_id> drifted_;                  // entries with a new stat result that is not fsynced yet
    std::map<entry_id, folder::version> unseen_;  // after adopted(): the version that the last scan saw
    std::set<entry_id> freed_;                    // entries that were blocked before the current scan
    std::map<std::string, skip_reason> skipped_;  // by path
    std::set<entry_id> being_made_;               // directories that the running batch makes
    std::set<entry_id> untracking_;               // entries whose undecided command is from untrack()
    std::set<entry_id> with_ignored_;
    opened_directories opened_;
    detail::former_inodes former_;
    detail::announced_rights announced_;
    detail::removed_directories removed_directories_;
    gone_versions gone_;
    detail::torn_files torn_;
    detail::edit_bases bases_;

    std::vector<journal_record> notes_;
    edit_syncs syncs_;
    std::vector<std::string> torn_paths_;
    std::vector<std::string> private_winners_;
    std::vector<folder::command> commands_;
    std::vector<requested_scan> scans_;
    // Inode and barrier generation of files whose other hard links already have scan requests.
    std::set<std::pair<std::uint64_t, std::uint64_t>> asked_by_name_;
    std::vector<entry_id> shown_;  // their edits needed no command, so the scans that wait for one can begin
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
#include <lockstep/folder/mirror/edits/impl/decided_edits.ipp>
#include <lockstep/folder/mirror/edits/impl/directory_moves.ipp>
#include <lockstep/folder/mirror/edits/impl/edit_tracker.ipp>
#include <lockstep/folder/mirror/edits/impl/journal_notes.ipp>
#include <lockstep/folder/mirror/edits/impl/lost_edits.ipp>
#include <lockstep/folder/mirror/edits/impl/missing_entries.ipp>
#include <lockstep/folder/mirror/edits/impl/moved_entries.ipp>
#include <lockstep/folder/mirror/edits/impl/openings.ipp>
#include <lockstep/folder/mirror/edits/impl/tracker_invariants.ipp>
#include <lockstep/folder/mirror/edits/impl/untracked_entries.ipp>
#endif
