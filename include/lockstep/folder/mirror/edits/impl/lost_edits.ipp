// Handles a file that a user changes again after an edit of it has lost against another node's, and before the cluster's
// version is on this disk. That is usual after work offline, where only the first save of each file was proposed.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/tree/late_edits.hpp>

namespace lockstep::sync {

/// Proposes a write, once the local tree has its effect. `old` is the record before it.
LOCKSTEP_DECL void edit_tracker::propose_save(folder::command save, const local_record& old,
                                              const folder::tree& committed, std::uint64_t generation) {
    // A crash can lose the record that the cluster's version has reached the disk. The save then builds on that version,
    // and the copy is the only file with the lost edit. So a copy is amended only in the run that has proposed its bytes.
    const bool is_of_this_run = bases_.base_of(old).version.hash != old.hash;
    const folder::entry* const copy =
        is_of_this_run ? detail::own_conflict_copy(committed, session_.node, old, save.hash, bases_.copy_of(old.id))
                       : nullptr;
    if (!copy) bases_.overwritten(old);
    if (!copy || has_edit(copy->id) || gone_.find(old.id)) return propose(std::move(save), generation);
    // The user may have moved the file into a closed directory since, where the copy is not.
    if (folder::detail::access_by_move(local_, old.where.parent, committed, copy->where.parent).lets_in)
        return propose(std::move(save), generation);
    const bool is_undone = bases_.is_base(*local_.find(old.id));
    if (!is_undone && detail::lacks_accounts(*copy, save.mode, save.metadata, save.changes))
        return propose(std::move(save), generation);
    amend_copy(std::move(save), *copy, is_undone, committed, generation);
}

/// Proposes a file's new mode, once the local tree has it. The user has chosen it for the bytes on this disk, and for their
/// place here. So it publishes neither the winner of a conflict, nor a late edit.
LOCKSTEP_DECL void edit_tracker::propose_mode(folder::command change, const local_record& old,
                                              const folder::tree& committed, std::uint64_t generation) {
    const folder::entry* file = committed.find(old.id);
    if (folder::detail::wider_for_others(change.mode, old.mode) != 0) {
        const auto* const copy =
            detail::own_conflict_copy(committed, session_.node, old, old.hash, bases_.copy_of(old.id));
        if (copy && !has_edit(copy->id)) file = copy;
    }
    if (file && file->hash == old.hash && !folder::detail::closed_directories(local_, old.where.parent).empty())
        for (const std::uint32_t people : {0070u, 0007u})
            if ((old.mode & people) != 0 && (file->mode & people) == 0) change.mode &= ~people;
    if (!file || file->id == old.id) return propose(std::move(change), generation);
    change.entry = file->id;
    change.where = file->where;
    change.path = *committed.path_of(file->id);
    propose(std::move(change), generation, /*staged=*/{}, old.id);
}

/// Proposes `save`, a write that builds on the bytes of this node's conflict copy, as an edit of that copy. If the file
/// is back at the version from before the conflict, nothing of this node needs to be kept, and the copy is removed.
LOCKSTEP_DECL void edit_tracker::amend_copy(folder::command save, const folder::entry& copy, bool is_undone,
                                            const folder::tree& committed, std::uint64_t generation) {
    const entry_id file = save.entry;
    if (is_undone) return withdraw(copy, committed, generation, file);
    sometimes(probe::conflict_copy_amended);
    save.entry = copy.id;
    save.where = copy.where;
    save.path = *committed.path_of(copy.id);
    detail::keep_both_closed(save, copy);
    save.content_base = copy.content_version;
    save.placement_base = copy.placement_version;
    save.parent_modes = folder::detail::modes_above(committed, copy.where.parent, save.path);
    propose(std::move(save), generation, /*staged=*/{}, file);
}

/// Proposes to remove a needless copy. The cluster refuses that if somebody changes or moves it meanwhile.
LOCKSTEP_DECL void edit_tracker::withdraw(const folder::entry& copy, const folder::tree& committed,
                                          std::uint64_t generation, entry_id saved_file) {
    sometimes(probe::conflict_copy_withdrawn);
    folder::command command = move_to(copy.where, copy);
    command.what = folder::operation::remove;
    command.path = *committed.path_of(copy.id);
    command.content_base = copy.content_version;
    propose(std::move(command), generation, /*staged=*/{}, saved_file);
}

/// Call after each decision. A removal that has lost against another node's edit may leave files of this node behind:
/// the conflict copy of an earlier save, and a new file at the same path.
LOCKSTEP_DECL void edit_tracker::follow_lost_edits(const folder::command& command, const folder::outcome& outcome,
                                                   const folder::tree& committed, std::uint64_t generation) {
    const bool is_save = command.what == folder::operation::write && command.content_base != folder::version{};
    if (is_save && delayed_.contains(command.entry)) {
        const local_record file = *local_.find(command.entry);
        const auto path = access_by_move(file.id, file.where).lets_in ? local_.path_of(file.id) : std::nullopt;
        if (path && leave_winner_behind(file, *path, committed, generation)) return;
    }
    const bool is_removal = command.what == folder::operation::remove;
    // A write without a base may be torn, but it may as well be a redaction.
    const bool is_lost_write =
        command.what == folder::operation::write && outcome.kind == folder::outcome_kind::conflict_copy;
    if (is_lost_write || (is_removal && outcome.kind == folder::outcome_kind::refused))
        close_winner(command.entry, committed, generation);
    // close_replaced() has left it to this write to bring the mode back.
    const folder::entry* const winner = is_lost_write && command.sets_mode ? committed.find(command.entry) : nullptr;
    if (winner && winner->type == command.type && folder::detail::wider_for_others(command.mode, winner->mode) != 0)
        private_winners_.push_back(*committed.path_of(winner->id));
    // `mv f.bak f` is a write even if it brings the bytes of the base.
    if (command.what == folder::operation::write && bases_.copy_of(command.entry) == outcome.entry) {
        const known_record file = local_.find(command.entry);
        const folder::entry* const copy = committed.find(outcome.entry);
        if (file && copy && file->hash == copy->hash && bases_.is_base(*file) && !has_edit(file->id))
            return withdraw(*copy, committed, generation, file->id);
    }
    if (!bases_.has_removals()) return;
    if (const auto refused = bases_.removal_of(command.entry); refused && is_removal) {
        withdraw_removed_save(*refused, committed, generation);
        return settle_successor(refused->path, committed, generation);
    }
    std::set<entry_id> changed(outcome.touched.begin(), outcome.touched.end());
    changed.insert(outcome.entry);  // a snapshot tells no more
    for (const entry_id id : changed)
        if (const auto path = local_.path_of(id)) settle_successor(*path, committed, generation);
}

/// Call for a file that was moved out of a closed directory to `path`. If its last save has lost a conflict, the move
/// would publish the winner, which this user has neither seen nor redacted. So the winner stays where it is, and the
/// file at `path` is proposed as a new one. Returns whether that is the case.
LOCKSTEP_DECL bool edit_tracker::leave_winner_behind(const local_record& file, const std::string& path,
                                                     const folder::tree& committed, std::uint64_t generation) {
    if (!detail::own_conflict_copy(committed, session_.node, file, file.hash, bases_.copy_of(file.id))) return false;
    scan_again({.path = path}, {}, generation);
    unconfirmed_.insert(file.id);
    forget(file.id);
    return true;
}

/// Call for a file whose save or removal has lost against another node's edit. If this node is about to open a directory
/// above it, that would publish the winner, which its user has neither seen nor redacted. So the winner becomes private.
LOCKSTEP_DECL void edit_tracker::close_winner(entry_id file, const folder::tree& committed, std::uint64_t generation) {
    const folder::entry* const winner = committed.find(file);
    if (!winner || winner->type != folder::entry_type::file || has_edit(file)) return;
    const auto is_above = [&](const auto& opened) { return committed.is_ancestor(opened.first, file); };
    if (std::ranges::none_of(openings_, is_above)) return;
    const std::string path = *committed.path_of(file);
    const auto mode =
        folder::detail::mode_within(folder::detail::modes_above(committed, winner->where.parent, path), *winner);
    if (mode == winner->mode) return;
    sometimes(probe::winner_closed_before_opening);
    private_winners_.push_back(path);
    folder::command command = move_to(winner->where, *winner);
    command.what = folder::operation::set_attributes;
    command.path = path;
    command.mode = mode;
    command.sets_mtime = false;
    propose(std::move(command), generation, /*staged=*/{}, file);
}

/// The user has removed the save that the copy holds. A copy that has reached this disk stays, since the user may have
/// removed the file because of it.
LOCKSTEP_DECL void edit_tracker::withdraw_removed_save(const detail::edit_base& refused, const folder::tree& committed,
                                                       std::uint64_t generation) {
    if (refused.removed_hash == refused.version.hash) return;  // no save of this run, as in propose_save()
    folder::local_entry saved = refused.version;
    saved.hash = refused.removed_hash;
    const folder::entry* const copy = detail::own_conflict_copy(committed, session_.node, saved, {}, refused.copy);
    if (!copy || local_.find(copy->id) || has_edit(copy->id)) return;
    withdraw(*copy, committed, generation, root_entry);
}

/// Settles the conflict between a file whose removal from `path` was refused, and its successor: the file that this
/// disk has there now. The edit that has beaten the removal keeps the name. The successor is needless if it has the
/// bytes from before that edit, as after `cp -a d new; rm -r d; mv new d`, and otherwise it is the conflict copy.
LOCKSTEP_DECL void edit_tracker::settle_successor(const std::string& path, const folder::tree& committed,
                                                  std::uint64_t generation) {
    const auto base = bases_.removal_at(path);
    const known_record here = base ? local_.find_path(path) : std::nullopt;
    if (!here || here->type == folder::entry_type::directory) return;
    const folder::entry* const winner = committed.find(base->version.id);
    const folder::entry* const successor = committed.find(here->id);
    if (!winner || !successor || winner == successor || has_edit(winner->id) || has_edit(successor->id)) return;
    if (successor->content_version != here->content_version) return;  // another node has edited it too

    const bool is_copy = successor->where.parent == winner->where.parent &&
                         folder::original_name(committed, successor->id) == winner->where.name;
    if (is_copy && base->is_like(*here)) return withdraw(*successor, committed, generation, successor->id);

    // If the successor has the name, the winner is in the old directory, and would lose when the two are merged.
    if (detail::without_temporary_names(*committed.path_of(winner->id)) != committed.path_of(successor->id)) return;
    if (base->is_like(*here)) {
        withdraw(*successor, committed, generation, successor->id);
    } else {
        // restore_name() makes it the conflict copy.
        const folder::placement aside{successor->where.parent, temporary_name(successor->where.name, next_id())};
        propose_committed_move(*successor, aside, committed, generation);
    }
    propose_committed_move(*winner, successor->where, committed, generation);
    bases_.forget(winner->id);
}

/// Proposes a move that no user has made. This disk follows it as it follows another node's.
LOCKSTEP_DECL void edit_tracker::propose_committed_move(const folder::entry& entry, const folder::placement& where,
                                                        const folder::tree& committed, std::uint64_t generation) {
    folder::command command = move_to(where, entry);
    command.path = folder::join(*committed.path_of(where.parent), where.name);
    command.parent_modes = folder::detail::modes_above(committed, where.parent, command.path);
    propose(std::move(command), generation, /*staged=*/{}, entry.id);
}

LOCKSTEP_DECL std::optional<entry_id> edit_tracker::file_behind_copy(entry_id copy,
                                                                     const folder::tree& committed) const {
    const std::string name = copy.session.node == session_.node ? folder::original_name(committed, copy) : "";
    if (name.empty() || committed.is_directory(copy)) return std::nullopt;
    if (const known_record here = local_.find(copy))
        return here->where.name == name ? std::optional(copy) : std::nullopt;
    const auto original = committed.child(committed.find(copy)->where.parent, name);
    const known_record here = original ? local_.find(*original) : std::nullopt;
    return here && here->content_version == committed.find(*original)->content_version ? std::nullopt : original;
}

/// After `git checkout old; git checkout main`, a file that the old branch lacks is back as it was. If the cluster has
/// refused its removal for another node's edit, it is the old version of that entry, and no new file in conflict with
/// it. `record` describes the file. Returns false if it is to be proposed as a new one.
LOCKSTEP_DECL bool edit_tracker::find_returned(const finding& found, local_record record, const folder::tree& committed,
                                               std::uint64_t generation) {
    const auto removal = bases_.removal_at(found.path);
    if (!removal || !removal->is_like(record)) return false;
    const folder::local_entry& base = removal->version;
    if (by_entry_.contains(base.id)) {
        scan_when_decided(base.id, found.path, generation);
        return true;
    }
    bases_.forget(base.id);
    const folder::entry* const now = committed.find(base.id);
    if (!now || now->type != record.type || local_.find(base.id)) return false;
    sometimes(probe::removed_file_returned_unchanged);
    record.id = base.id;
    record.content_version = base.content_version;
    record.placement_version = base.placement_version;
    record.metadata = base.metadata;
    put(record);
    drifted_.insert(record.id);
    unconfirmed_.insert(record.id);
    stale_.insert(record.id);
    scan_once_trusted(found, generation);
    return true;
}

}  // namespace lockstep::sync
