// Handles a file that a user changes again after an edit of it has lost against another node's, and before the cluster's
// version is on this disk. That is usual after work offline, where only the first save of each file was proposed.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

namespace lockstep::sync {

/// Proposes a write, once the local tree has its effect. `old` is the record before it. `moved_here` is the record of
/// another file, if a user has renamed that one over the old file.
LOCKSTEP_DECL void edit_tracker::propose_save(folder::command save, const local_record& old,
                                              const known_record& moved_here, const folder::tree& committed,
                                              std::uint64_t generation) {
    // After `mv b a`, the bytes may be the last copy of b, even if a once had them too.
    const bool is_other_file = moved_here && moved_here->hash == save.hash;
    const local_record now = *local_.find(old.id);
    // A file that was removed and made anew has itself become the conflict copy of the removed one.
    if (const auto removed = bases_.removed_like(save.path, now); removed && !is_other_file) {
        const folder::entry* const self = committed.find(old.id);
        if (self && self->content_version == old.content_version && committed.find(removed->id) &&
            folder::original_name(committed, old.id) == old.where.name)
            return amend_copy(std::move(save), *self, /*is_undone=*/true, committed, generation);
    }
    const folder::entry* const copy =
        detail::own_conflict_copy(committed, session_.node, old, save.hash, bases_.copy_of(old.id));
    if (!copy) bases_.overwritten(old);
    if (!copy || has_edit(copy->id) || gone_.find(old.id)) return propose(std::move(save), generation);
    amend_copy(std::move(save), *copy, bases_.is_base(now) && !is_other_file, committed, generation);
}

/// Proposes `save`, a write that builds on the bytes of this node's conflict copy, as an edit of that copy. If the file
/// is back at the version from before the conflict, nothing of this node needs to be kept, and the copy is removed.
LOCKSTEP_DECL void edit_tracker::amend_copy(folder::command save, const folder::entry& copy, bool is_undone,
                                            const folder::tree& committed, std::uint64_t generation) {
    sometimes(probe::conflict_copy_amended, !is_undone);
    sometimes(probe::conflict_copy_withdrawn, is_undone);
    const entry_id file = save.entry;
    folder::command command = is_undone ? move_to(copy.where, copy) : std::move(save);
    command.what = is_undone ? folder::operation::remove : folder::operation::write;
    command.entry = copy.id;
    command.where = copy.where;
    command.path = *committed.path_of(copy.id);
    command.content_base = copy.content_version;
    command.placement_base = copy.placement_version;
    if (!is_undone) command.parent_modes = folder::detail::modes_above(committed, copy.where.parent, command.path);
    propose(std::move(command), generation, /*staged=*/{}, file);
}

/// After `git checkout old; git checkout main`, a file that the old branch lacks is back as it was. If the cluster has
/// refused its removal for another node's edit, it is the old version of that entry, and no new file in conflict with
/// it. `record` describes the file. Returns false if it is to be proposed as a new one.
LOCKSTEP_DECL bool edit_tracker::find_returned(const finding& found, local_record record, const folder::tree& committed,
                                               std::uint64_t generation) {
    const auto base = bases_.removed_like(found.path, record);
    if (!base) return false;
    if (by_entry_.contains(base->id)) {
        scan_when_decided(base->id, found.path, generation);
        return true;
    }
    bases_.forget(base->id);
    const folder::entry* const now = committed.find(base->id);
    if (!now || now->type != record.type || local_.find(base->id)) return false;
    sometimes(probe::removed_file_returned_unchanged);
    record.id = base->id;
    record.content_version = base->content_version;
    record.placement_version = base->placement_version;
    record.metadata = base->metadata;
    put(record);
    drifted_.insert(record.id);
    unconfirmed_.insert(record.id);
    stale_.insert(record.id);
    scan_once_trusted(found, generation);
    return true;
}

}  // namespace lockstep::sync
