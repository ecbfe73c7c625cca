// Prepares for a crash: makes the journal records from which the next start learns what this run has read and proposed,
// and lists what must be durable with them.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

namespace lockstep::sync {

/// Call once the local tree has the command's effect on `entry`.
LOCKSTEP_DECL void edit_tracker::note_proposal(const folder::command& command, entry_id entry) {
    // A start that finds the removal committed must not know the untracked file, or it would delete it.
    known_record record = is_untracking(entry) ? known_record() : local_.find(entry);
    // A delayed move is not proposed yet. After a crash, a scan must find it again.
    if (record && delayed_.contains(entry)) record->where = delayed_.place(entry);
    // A proposal ends the entry's whole_record in the journal. Repeat that record if its content is still unsent.
    const auto unsent = record && record->doubted ? torn_.unsent_content(*record) : std::nullopt;
    notes_.emplace_back(proposed_edit{command.session, command.sequence, command.what, entry, command.content_base,
                                      command.placement_base, std::move(record)});
    if (unsent) notes_.emplace_back(*unsent);
}

/// Call when an entry's id or parent has changed without a command.
LOCKSTEP_DECL void edit_tracker::note_state(entry_id entry) {
    const auto waiting = by_entry_.find(entry);
    if (waiting != by_entry_.end() && undecided_.at(waiting->second).staged.empty())
        return note_proposal(undecided_.at(waiting->second).command, entry);
    folder::command decided;
    decided.what = folder::operation::set_attributes;
    note_proposal(decided, entry);
}

/// In the journal, a record or an intent at a new place erases the record of a directory whose move from there is not
/// proposed yet. The cluster has freed the name, so that move is outdated, and a start only needs to know where the
/// directory is. Call before the local tree gets `record`. Returns that directory, if there is one.
LOCKSTEP_DECL std::optional<entry_id> edit_tracker::note_former_occupant(const local_record& record) {
    if (record.parked) return std::nullopt;
    const std::optional<entry_id> left = delayed_.leaving(record.where);
    if (!left) return std::nullopt;
    const known_record old = local_.find(record.id);
    if (old && !old->parked && old->where == record.where) return std::nullopt;
    notes_.emplace_back(proposed_edit{{}, 0, folder::operation::set_attributes, *left, {}, {}, local_.find(*left)});
    return left;
}

LOCKSTEP_DECL bool edit_tracker::prepare_to_place(const local_record& record) {
    const std::optional<entry_id> left = note_former_occupant(record);
    if (!left) return false;
    sync_names_in(record.where.parent);
    sync_names_in(local_.find(*left)->where.parent);
    return true;
}

LOCKSTEP_DECL void edit_tracker::note_read(const finding& found, std::optional<entry_id> committed_there) {
    const known_record known = local_.find_path(found.path);
    // If the move or removal that freed the path is lost in a crash, the new file becomes an edit of the old one.
    if (!known && committed_there && has_edit(*committed_there))
        notes_.emplace_back(whole_record{*committed_there, found.disk.inode, found.hash, found.disk.mtime_ns});
    if (!known || found.disk.type != file_type::regular || found.hash == known->hash) return;
    finding changed = found;
    compare_with(changed, *known, /*content_changed=*/true);
    if (flaw_of(changed, *known) == flaw::none)
        notes_.emplace_back(whole_record{known->id, found.disk.inode, found.hash, found.disk.mtime_ns});
}

/// Call for new attributes that wait for an undecided command. After a boot, an empty file counts as whole only with
/// the mtime at which it was read (torn_files.hpp). So the new mtime is noted, and synced before the note replaces the
/// old one.
LOCKSTEP_DECL void edit_tracker::note_if_empty(const finding& found) {
    if (found.disk.type != file_type::regular || found.disk.size != 0) return;
    // A touch does not make a torn file whole.
    if (detail::yields_to_cluster(undecided_.at(by_entry_.at(found.entry)).command)) return;
    const local_record known = *local_.find(found.entry);
    syncs_.add({found.path, found.disk, found.sync});
    notes_.emplace_back(whole_record{known.id, found.disk.inode, known.hash, found.disk.mtime_ns});
}

/// Call for the finding of a proposed edit. `record` is the entry's new one.
LOCKSTEP_DECL void edit_tracker::sync_found(const finding& found, const local_record& record, bool has_new_name) {
    const bool was_drifted = drifted_.erase(record.id) != 0;
    // A new link becomes durable with its name.
    const bool has_own_sync = found.disk.type != file_type::symlink || !has_new_name;
    if (has_own_sync && !found.is_synced) syncs_.add({found.path, found.disk, found.sync});
    if (has_new_name || was_drifted) sync_names_in(record.where.parent);
    else sync_way_to(record.where.parent);
}

LOCKSTEP_DECL void edit_tracker::sync_names_in(entry_id directory) {
    const known_record known = local_.find(directory);
    if (auto path = local_.last_path_of(directory))
        syncs_.directories.try_emplace(std::move(*path), known ? known->disk : local_.root().disk);
    sync_way_to(directory);
}

/// The name of a directory is durable, unless its inode is new and has led to no command: `rm -r d; mkdir d`.
LOCKSTEP_DECL void edit_tracker::sync_way_to(entry_id directory) {
    if (drifted_.empty()) return;
    for (known_record above = local_.find(directory); above; above = local_.find(above->where.parent))
        if (drifted_.contains(above->id)) return sync_names_in(above->where.parent);
}

}  // namespace lockstep::sync
