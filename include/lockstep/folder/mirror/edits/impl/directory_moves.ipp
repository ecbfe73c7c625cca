// Proposes directory moves. The edits inside a directory are proposed before its move. If another directory takes the
// old name, both moves are proposed together.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

namespace lockstep::sync {

using folder::operation;

namespace detail {
/// How long the first rename in `mv current old; mv new current` waits for the second, so both are proposed together.
inline constexpr duration next_rename_wait = std::chrono::milliseconds(20);
}  // namespace detail

/// Call when a directory was moved to `path` or closed there, but the local tree cannot show that until the command for
/// `entry` is decided. Postpones findings at or below `path`, which depend on that change.
LOCKSTEP_DECL void edit_tracker::wait_for_directory(entry_id entry, const std::string& path, std::uint64_t generation) {
    arriving_[path] = {entry, false};
    scan_when_decided(entry, path, generation);
}

/// Returns true if the finding is at or below a path passed to wait_for_directory(). The finding's path is then scanned
/// again after the decision.
LOCKSTEP_DECL bool edit_tracker::wait_for_arriving(const finding& found, std::uint64_t generation) {
    for (std::string above = found.path; !above.empty(); above = split_path(above).parent) {
        const auto at = arriving_.find(above);
        // The read of a large file may end while the scan that covers the directory is still running.
        if (at == arriving_.end() || (at->second.scanned && !found.chunked)) continue;
        if (has_edit(at->second.waits_for)) scan_when_decided(at->second.waits_for, found.path, generation);
        else scan_again({.path = found.path, .grace_over = true}, {}, generation);
        return true;
    }
    return false;
}

/// Returns true if the finding's parent directory has another inode than in the local tree, as after `mv a b; mv c a`.
/// The scan then compared the file with the wrong local record. So the ancestors are scanned first, then the file
/// again.
LOCKSTEP_DECL bool edit_tracker::wait_for_records_above(const finding& found, std::uint64_t generation) {
    if (found.directory.inode == 0) return false;
    const std::string parent = split_path(found.path).parent;
    const known_record known = local_.find_path(parent);
    if (!known || known->disk.inode == 0 || same_inode(known->disk, found.directory)) return false;
    sometimes(probe::found_in_another_directory);
    scan_target again{.path = found.path, .grace_over = found.grace_over};
    again.moved_here = found.moved_here;
    for (known_record above = known; above; above = local_.find(above->where.parent)) {
        if (!by_entry_.contains(above->id)) continue;
        scan_when_decided(above->id, std::move(again), generation);
        return true;
    }
    for (std::string above = parent; !above.empty(); above = split_path(above).parent)
        scan_again({.path = above, .grace_over = true}, {}, generation);
    scan_again(std::move(again), {}, generation);
    return true;
}

/// Whether the move of this directory, or of one above it, is delayed.
LOCKSTEP_DECL bool edit_tracker::is_in_delayed(entry_id directory) const {
    for (; directory != root_entry; directory = local_.find(directory)->where.parent)
        if (delayed_.contains(directory)) return true;
    return false;
}

/// After `mv current old; mv new current`, other nodes show `old` as `current` until both moves are committed. Removals
/// inside `old` must wait, or those nodes would see `current` lose files. Returns the directory in the role of `old`,
/// if that is `entry` or an ancestor of it.
LOCKSTEP_DECL std::optional<entry_id> edit_tracker::kept_for_successor(entry_id entry) const {
    for (known_record above = local_.find(entry); above; above = local_.find(above->where.parent)) {
        if (above->id != entry && openings_.contains(above->id)) break;  // the move waits for the removal
        if (!delayed_.contains(above->id)) continue;
        const folder::placement& place = delayed_.place(above->id);
        const auto next = local_.child(place.parent, place.name);
        if (next && *next != above->id && delayed_.contains(*next)) return above->id;
        const auto path = local_.path_of(place);
        if (path && arriving_.contains(*path)) return above->id;
    }
    return std::nullopt;
}

/// `mover` was moved to `where`, but the local tree may still have another entry there, as when two directories swap
/// names. Gives that entry a temporary name until a scan finds its new path. Returns false if `mover` must wait for a
/// pending command of that entry.
LOCKSTEP_DECL bool edit_tracker::clear_the_place(const finding& found, const folder::placement& where, entry_id mover,
                                                 bool delay, std::uint64_t generation) {
    const auto there = local_.child(where.parent, where.name);
    if (!there || *there == mover) return true;
    if (by_entry_.contains(*there) || (!delay && delayed_.contains(*there))) {
        if (delay) wait_for_directory(*there, found.path, generation);
        else scan_when_decided(*there, found.path, generation);
        return false;
    }
    sometimes(probe::place_cleared_for_swap);
    local_record other = *local_.find(*there);
    const folder::placement before = other.where;
    other.where.name = temporary_name(other.where.name, delay ? mover : next_id());
    put(other);
    made_up_.insert(other.id);
    if (other.where.parent != root_entry) rerecorded_.push_back(other.where.parent);
    scan_when_decided(other.id, whole_directory(), generation);
    if (delay) delayed_.add(other.id, before, generation, /*incomplete=*/false);
    else propose(move_to(other.where, other), generation);
    sync_names_in(where.parent);
    return true;
}

LOCKSTEP_DECL void edit_tracker::propose_moves(time_point now,
                                               const std::function<unread(const std::string&)>& unread_in) {
    const auto is_complete = [&](entry_id id, delayed_moves::move& move) {
        move.due = never;
        if (by_entry_.contains(id) || openings_.contains(id)) return false;
        const auto before = local_.path_of(move.from);
        if (before && arriving_.contains(*before)) return false;
        const auto path = move.incomplete ? local_.path_of(id) : std::nullopt;
        const bool is_free = !local_.child(move.from.parent, move.from.name);
        if (!move.wait) move.wait.emplace(now);
        move.due = move.wait->update(path ? unread_in(*path) : unread::nothing, now);
        if (is_free) move.due = std::max(move.due, move.wait->since() + detail::next_rename_wait);
        return move.due <= now;
    };
    for (const auto& step : delayed_.ready(local_, is_complete)) propose_delayed(step);
}

LOCKSTEP_DECL void edit_tracker::propose_delayed(const delayed_moves::step& step) {
    const local_record record = *local_.find(step.directory);
    folder::command command = move_to(record.where, record);
    sync_names_in(delayed_.place(record.id).parent);
    sync_names_in(record.where.parent);
    if (step.is_last) {
        delayed_.erase(record.id);
    } else {
        command.where.name = temporary_name(record.where.name, next_id());
        delayed_.passed_to(record.id, command.where);
    }
    propose(std::move(command), step.generation);
}

/// Updates the skipped paths below a directory that moved from `from` to `to`. Without `to`, forgets them.
LOCKSTEP_DECL void edit_tracker::move_skipped(const std::string& from, const std::optional<std::string>& to) {
    std::map<std::string, skip_reason> moved;
    for (auto at = skipped_.lower_bound(from + "/"); at != skipped_.end() && lies_in(at->first, from);
         at = skipped_.erase(at))
        if (to) moved.emplace(*to + at->first.substr(from.size()), at->second);
    skipped_.merge(moved);
}

LOCKSTEP_DECL void edit_tracker::restore_name(entry_id entry, const folder::tree& committed, std::uint64_t generation) {
    const known_record here = local_.find(entry);
    const folder::entry* const there = committed.find(entry);
    if (!here || !there || here->where != there->where || has_edit(entry)) return;
    auto name = name_before_temporary(there->where.name);
    if (!name) return;
    sometimes(probe::temporary_name_replaced);
    propose(move_to({there->where.parent, std::move(*name)}, *there), generation);
}

}  // namespace lockstep::sync
