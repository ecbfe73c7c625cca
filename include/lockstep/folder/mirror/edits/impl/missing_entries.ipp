// Handles files and directories that a scan no longer finds. With evidence that a user removed one, proposes the
// removal. Otherwise the entry is "held": the other nodes keep it.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

#include <algorithm>

namespace lockstep::sync {

using folder::operation;

/// Whether a file has really left its path. Editors rename a file to save it, so its name may be missing for a moment.
/// Two scans must therefore miss it, the last one after the grace period. Repeated saves can fool both, so five scans
/// are needed if the directory has changed recently.
LOCKSTEP_DECL bool edit_tracker::has_left_its_path(const finding& found, const absence& gone) {
    constexpr unsigned times_in_a_row_max = 5;
    return found.grace_over && gone.times >= 2 && (found.still || gone.times >= times_in_a_row_max);
}

/// A removal waits for the scans that wait for undecided edits. Returns the entry of such an edit. The wait is limited,
/// since there are always such scans while files are saved more often than their edits are committed. A delayed move
/// has a limit of its own, unless it waits for an opening, and so perhaps for this removal or for a person.
LOCKSTEP_DECL std::optional<entry_id> edit_tracker::awaited_before_removal(entry_id entry, absence& gone) const {
    constexpr unsigned rounds_max = 8;
    const bool counts_moves = !is_in_opening(entry) && held_openings().empty();
    const auto awaited =
        std::ranges::find_if(waiting_, [&](const auto& w) { return counts_moves || by_entry_.contains(w.first); });
    if (awaited == waiting_.end()) return std::nullopt;
    if ((delayed_.empty() || !counts_moves) && !undecided_.empty() && undecided_.begin()->first >= gone.round_ends) {
        ++gone.rounds;
        gone.round_ends = next_sequence_;
    }
    return gone.rounds <= rounds_max ? std::optional(awaited->first) : std::nullopt;
}

LOCKSTEP_DECL void edit_tracker::find_vanished(const finding& found, std::uint64_t generation) {
    // If the disk was rolled back, skip the grace period. This node might write to the directory meanwhile, and the new
    // mtime would count as evidence that a user removed the file.
    const bool is_older_copy = found.missing == hold::unexplained && found.older;
    if (is_hold_of_mount(found.missing) || found.missing == hold::stranded || is_older_copy)
        return hold_missing(found, generation);
    absence& gone = missing_[found.entry];
    ++gone.times;
    gone.removed = gone.removed || found.missing == hold::none;
    const bool elsewhere = gone.elsewhere;
    if (found.grace_over) gone.elsewhere = false;  // a sighting at another path expires with the grace period
    // If a scan found the entry at another path, the move must be reported first.
    sometimes(probe::moved_file_seen_before_gone, elsewhere);
    if (elsewhere || !has_left_its_path(found, gone))
        return scan_again({.path = found.path, .grace_over = true}, options_.settle, generation);
    // Propose postponed edits before the removal. After `cp a b; rm a`, the scan of b may be waiting for an undecided
    // command. If a were removed first, the cluster would lack the content for a while.
    if (const auto kept = kept_for_successor(found.entry)) return scan_when_decided(*kept, found.path, generation);
    if (const auto awaited = awaited_before_removal(found.entry, gone))
        return scan_when_decided(*awaited, found.path, generation);
    if (!gone.removed) return hold_missing(found, generation);
    if (!remove_part_of(found, gone, generation)) propose_removal(found.entry, found.path, generation);
}

/// Proposes the removal of a large directory in parts, since all later edits of this node queue behind a command.
/// Returns false if propose_removal() must remove the directory and its remaining entries at once.
LOCKSTEP_DECL bool edit_tracker::remove_part_of(const finding& directory, absence& gone, std::uint64_t generation) {
    // A directory that has made room for another is gone under a name that it never had on the disk.
    const local_record known = *local_.find(directory.entry);
    if (delayed_.contains(known.id) || name_before_temporary(known.where.name)) return false;
    if (!by_entry_.contains(gone.part_ends)) {
        constexpr std::size_t parts_max = 256;  // each part lists a directory
        const std::size_t count = std::max(options_.removals_at_once, local_.size() / parts_max);
        std::vector<entry_id> part;
        list_below(directory.entry, count, part);
        const auto is_held_up = [this](entry_id id) { return has_edit(id) || !delayed_.leaving_from(id).empty(); };
        if (part.size() < count || std::ranges::any_of(part, is_held_up)) return false;
        sometimes(probe::directory_removed_in_parts);
        for (const entry_id id : part) remove_leaf(id, local_.path_of(id).value_or(""), generation);
        gone.part_ends = part.back();
    }
    // The scan is deep, in case a user brings the directory back.
    scan_when_decided(gone.part_ends, scan_target{.path = directory.path, .deep = true, .grace_over = true},
                      generation);
    return true;
}

/// Appends entries until `ids` has `count_max`. A directory follows all that is in it.
LOCKSTEP_DECL void edit_tracker::list_below(entry_id directory, std::size_t count_max,
                                            std::vector<entry_id>& ids) const {
    for (const entry_id child : local_.children(directory)) {
        list_below(child, count_max, ids);
        if (ids.size() == count_max) return;
        ids.push_back(child);
    }
}

/// Precondition: the local tree has nothing below the entry.
LOCKSTEP_DECL void edit_tracker::remove_leaf(entry_id entry, std::string path, std::uint64_t generation) {
    const local_record old = *local_.find(entry);
    folder::command command = move_to(old.where, old);
    command.what = operation::remove;
    command.path = std::move(path);
    command.content_base = version_seen(old);
    sync_names_in(old.where.parent);
    detail::edit_base base = bases_.base_of(old);
    drop(entry);
    if (old.type != folder::entry_type::directory) bases_.removed(std::move(base), old.hash, command.path);
    propose(std::move(command), generation);
}

/// Returns false if an entry below `path` has an undecided edit. `path` is then scanned again after the decision.
LOCKSTEP_DECL bool edit_tracker::propose_removal(entry_id entry, const std::string& path, std::uint64_t generation) {
    const local_record old = *local_.find(entry);
    if (old.type == folder::entry_type::directory && !remove_below(old.id, generation)) return false;
    scan_other_names(old, generation);
    move_skipped(path, std::nullopt);
    remove_leaf(entry, path, generation);
    return true;
}

/// Makes room for a new file in the place of one that can never be written.
LOCKSTEP_DECL void edit_tracker::remove_gone_at(const folder::placement& where, std::uint64_t generation) {
    const folder::entry* const gone = gone_.find(where);
    if (!gone || local_.find(gone->id) || has_edit(gone->id)) return;
    folder::command command = move_to(where, *gone);
    command.what = operation::remove;
    command.content_base = gone->content_version;
    propose(std::move(command), generation);
}

/// Keeps a missing entry in the cluster and in the local tree. Nothing is written at or below its path until a scan
/// finds the entry again.
LOCKSTEP_DECL void edit_tracker::hold_missing(const finding& found, std::uint64_t generation) {
    local_record record = *local_.find(found.entry);
    // Poll, since a volume may be mounted or unmounted without an event. An entry that is missing for another reason is
    // left to the next full scan.
    if (is_hold_of_mount(found.missing))
        scan_again({.path = found.path, .grace_over = true}, options_.absent_disk,
                   for_later_barriers(found, generation));
    if (record.held == found.missing) {
        held_entry& held = held_.at(record.id);
        held.path = found.path;  // the entry may have moved with its directory
        if (std::exchange(held.mount_point, found.disk).inode != found.disk.inode) stale_.insert(record.id);
        return;
    }
    sometimes(probe::mount_away, is_hold_of_mount(found.missing));
    record.held = found.missing;
    local_.put(record);
    missing_.erase(record.id);
    held_[record.id] = {record.held, found.path, files_below(record.id), found.disk};
    newly_held_.push_back(held_.at(record.id));
    rerecorded_.push_back(record.id);
    stale_.insert(record.id);  // this disk lacks the entry
}

LOCKSTEP_DECL void edit_tracker::adopt_mount_point(entry_id entry, const folder::tree& committed) {
    const auto at = held_.find(entry);
    if (at == held_.end() || at->second.why != hold::disk_absent || at->second.mount_point.inode == 0) return;
    if (committed.find(entry) || local_.has_children(entry)) return;
    local_record record = *local_.find(entry);
    record.disk = at->second.mount_point;
    record.listed_ns = 0;  // that of the volume would make the mount point look like an older copy
    record.volume = 0;
    local_.put(record);
    end_hold(entry);
}

LOCKSTEP_DECL void edit_tracker::end_hold(entry_id entry) {
    const auto at = held_.find(entry);
    if (at == held_.end()) return;
    local_record record = *local_.find(entry);
    record.held = hold::none;
    local_.put(record);
    found_again_.push_back(std::move(at->second));
    held_.erase(at);
    rerecorded_.push_back(entry);
    stale_.insert(entry);
}

LOCKSTEP_DECL std::uint64_t edit_tracker::files_below(entry_id entry) const {
    if (local_.find(entry)->type != folder::entry_type::directory) return 1;
    std::uint64_t files = 0;
    for (const entry_id child : local_.children(entry)) files += files_below(child);
    return files;
}

LOCKSTEP_DECL std::vector<entry_id> edit_tracker::held_below(const std::string& path) const {
    std::vector<entry_id> ids;
    // An unmounted or covered volume usually comes back. So it needs an explicit path: the empty path leaves it out.
    for (const auto& [id, held] : held_)
        if (lies_in(held.path, path) && (!path.empty() || !is_hold_of_mount(held.why))) ids.push_back(id);
    return ids;
}

LOCKSTEP_DECL std::size_t edit_tracker::accept_removals(const std::string& path, std::uint64_t generation) {
    std::size_t accepted = 0;
    for (const entry_id id : held_below(path)) {
        if (!local_.find(id) || wait_for_busy_below(id, id, generation)) continue;
        const held_entry held = held_.at(id);
        propose_removal(id, held.path, generation);
        ++accepted;
        // The path may still have a directory: a bare mount point, or a volume that is mounted over the removed entry.
        // Scan it, so that it is proposed as new.
        scan_again({.path = held.path, .deep = true}, {}, generation);
    }
    return accepted;
}

LOCKSTEP_DECL std::size_t edit_tracker::restore_removals(const std::string& path) {
    const std::vector<entry_id> ids = held_below(path);
    for (const entry_id id : ids) {
        note_erased(id);
        forget(id);
    }
    return ids.size();
}

/// The journal must lose these records before it gets a new one for the directory, which ends the hold. Otherwise a start
/// would take the files that are not back yet for removed ones. So the directory's own record goes last.
LOCKSTEP_DECL void edit_tracker::note_erased(entry_id entry) {
    for (const entry_id child : local_.children(entry)) note_erased(child);
    notes_.emplace_back(erased_record{entry});
}

LOCKSTEP_DECL void edit_tracker::propose_again(entry_id directory, std::uint64_t generation) {
    const local_record old = *local_.find(directory);
    folder::command command;
    command.what = operation::create;
    command.entry = next_id();
    command.where = old.where;
    command.type = old.type;
    command.mode = folder::users_mode_of(old);
    command.metadata = old.metadata;
    propose(std::move(command), generation);
}

LOCKSTEP_DECL void edit_tracker::found_complete(const complete_listing& found) {
    const auto id = local_.resolve(found.path);
    if (!id) return;
    if (*id == root_entry) {
        local_.set_root({found.disk, found.disk.mtime_ns});
        listed_.insert(root_entry);
        return;
    }
    local_record record = *local_.find(*id);
    if (!same_inode(record.disk, found.disk)) return;
    record.listed_ns = found.disk.mtime_ns;
    local_.put(record);
    listed_.insert(*id);
}

/// Proposes removals of all entries below a directory, deepest first. Returns false if one of them has an undecided
/// edit. The directory is scanned again after the decision.
LOCKSTEP_DECL bool edit_tracker::remove_below(entry_id directory, std::uint64_t generation) {
    if (wait_for_busy_below(directory, directory, generation)) return false;
    const auto base = local_.path_of(directory);
    for (entry_id child : local_.children(directory)) {
        const local_record old = *local_.find(child);
        if (old.type == folder::entry_type::directory) remove_below(child, generation);
        remove_leaf(child, base ? *base + "/" + old.where.name : "", generation);
    }
    return true;
}

/// Whether an entry below `directory` has an undecided edit, or was moved out of `top` by a move that is not proposed
/// yet. If so, `top` (the directory being removed) is scanned again after the decision.
LOCKSTEP_DECL bool edit_tracker::wait_for_busy_below(entry_id directory, entry_id top, std::uint64_t generation) {
    for (entry_id left : delayed_.leaving_from(directory)) {
        known_record above = local_.find(left);
        while (above && above->id != top) above = local_.find(above->where.parent);
        if (above) continue;
        scan_when_decided(left, local_.path_of(top).value_or(""), generation);
        return true;
    }
    for (entry_id child : local_.children(directory)) {
        if (by_entry_.contains(child)) {
            scan_when_decided(child, local_.path_of(top).value_or(""), generation);
            return true;
        }
        if (local_.find(child)->type == folder::entry_type::directory && wait_for_busy_below(child, top, generation))
            return true;
    }
    return false;
}

}  // namespace lockstep::sync
