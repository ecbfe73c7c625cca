// Removes entries from the cluster whose files stay on this disk, where an ignore rule covers them.
//
// The local record stays until the removal is decided. Without it, a scan would find a file that equals a committed one,
// and replicate it again. And if the cluster refuses the removal, nothing has changed.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

#include <algorithm>

namespace lockstep::sync {

LOCKSTEP_DECL bool edit_tracker::untrack(const folder::entry& entry, const folder::tree& committed,
                                         std::uint64_t generation) {
    if (is_untracking(entry.id)) return true;
    if (has_edit(entry.id)) return false;
    const std::string path = *committed.path_of(entry.id);
    const auto is_leaving = [this](entry_id child) { return is_untracking(child); };
    if (!has_own_file(entry.id, path) || !std::ranges::all_of(committed.children(entry.id), is_leaving)) return true;
    // With the versions of this disk, the cluster refuses the removal if another node has edited the file meanwhile.
    const known_record here = local_.find(entry.id);
    folder::command command = here ? move_to(here->where, *here) : move_to(entry.where, entry);
    command.what = folder::operation::remove;
    command.path = path;
    command.content_base = here ? version_seen(*here) : entry.content_version;
    untracking_.insert(entry.id);
    propose(std::move(command), generation);
    return true;
}

/// Whether this disk has the entry at its committed `path`, or an ignored file in its place. Otherwise the removal would
/// leave no node with a file.
LOCKSTEP_DECL bool edit_tracker::has_own_file(entry_id entry, const std::string& path) const {
    if (!local_.find(entry)) {
        const auto skipped = skipped_.find(path);
        return skipped != skipped_.end() && skipped->second == skip_reason::ignored_in_the_way;
    }
    for (known_record above = local_.find(entry); above; above = local_.find(above->where.parent))
        if (held_.contains(above->id)) return false;
    return local_.path_of(entry) == path;
}

/// Call when the cluster has removed the entry. With a local record, this node would now delete the file.
LOCKSTEP_DECL void edit_tracker::untracked(const folder::command& removal) {
    const std::string path = local_.path_of(removal.entry).value_or(removal.path);
    skipped_.erase(path);
    move_skipped(path, std::nullopt);
    forget(removal.entry);
    unconfirmed_.insert(removal.entry);
}

}  // namespace lockstep::sync
