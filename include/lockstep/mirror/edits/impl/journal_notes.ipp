// Makes the journal records from which the next start learns what this run has read and proposed.
#pragma once

#include <lockstep/mirror/edits/edit_tracker.hpp>

namespace lockstep::sync {

/// Call once the local tree has the command's effect on `entry`.
LOCKSTEP_DECL void edit_tracker::note_proposal(const folder::command& command, entry_id entry) {
    known_record record = local_.find(entry);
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

}  // namespace lockstep::sync
