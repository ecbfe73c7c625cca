// Decides which metadata an edit sends. Only a difference from what this disk had before is a change, so a node never
// strips an owner or attribute that it cannot store or does not read. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/tree/command.hpp>

namespace lockstep::sync::detail {

/// An attribute that has only become too large is not removed.
inline std::vector<std::string> changed_xattrs(const file_xattrs& old, const file_metadata& now) {
    std::vector<std::string> names;
    for (const auto& [name, value] : old)
        if (!now.xattrs->contains(name) && !now.is_oversized(name)) names.push_back(name);
    for (const auto& [name, value] : *now.xattrs)
        if (!old.contains(name) || old.at(name) != value) names.push_back(name);
    return names;
}

inline folder::metadata_changes changes_since(const local_record& old, const found_metadata& found) {
    if (!found.seen || found.yields) return {};
    const metadata_parts other = old.seen->differences(*found.seen);
    folder::metadata_changes changes{(other & ~xattrs_part) | found.restores, found.offers & ~old.seen->known()};
    if ((other & xattrs_part) != 0)
        changes.xattrs = changed_xattrs(old.metadata->xattrs ? *old.seen->xattrs : file_xattrs(), *found.seen);
    return changes;
}

/// Records the differences that are no edits. The planner then finds the steps to the committed metadata.
/// Returns whether the record has changed.
inline bool take_as_seen(local_record& record, const found_metadata& found) {
    if (!found.seen || found.seen == record.seen) return false;
    const metadata_parts fresh = found.seen->known() & ~record.seen->known();
    const metadata_parts yielding = found.yields ? record.seen->differences(*found.seen) : 0;
    record.metadata = record.metadata->with(fresh | yielding, *found.named);
    record.seen = found.seen;
    if (record.fit && yielding != 0) record.has_outdated_rights = true;
    return true;
}

/// Completes a write or set_attributes of `old`, and gives `record` the result. `moved` is the known file that a user
/// has renamed over `old`, if any. It brings all its metadata, even the parts that this node does not read.
inline void add_metadata(folder::command& command, local_record& record, const local_record& old,
                         const found_metadata& found, const known_record& moved) {
    const local_record& source = moved ? *moved : old;
    folder::metadata_changes changes = changes_since(source, found);
    const bool has_new_mode = command.mode != old.mode;
    if (has_new_mode && !found.yields) changes.sets |= acls_part & source.seen->known() & found.seen->known();
    record.metadata = source.metadata;
    record.seen = source.seen;
    take_as_seen(record, found);
    record.fit = found.fit;
    record.has_outdated_rights = found.fit && (found.needs_fit || record.has_outdated_rights);
    const bool is_link = old.type == folder::entry_type::symlink;
    if (is_link && !record.metadata) record.metadata = found.named;
    record.metadata = folder::edited(record.metadata, command.mode, changes, *found.named);
    if (moved) {
        // For a part that the cluster does not know, the file would otherwise get the value of the replaced one.
        record.metadata = record.metadata->with(old.metadata->known() & ~record.metadata->known(), *found.named);
        changes = {.sets = record.metadata->known()};
    }

    const bool sets_mode = has_new_mode || (changes.sets & acls_part) != 0;
    if (found.sends_late_names && !moved) changes.sets |= add_late_names(*found.sends_late_names, record, *found.named);
    if (!changes.empty()) command.sets_mode = sets_mode;
    if (!changes.empty() || command.what == folder::operation::write) command.metadata = record.metadata;
    // No call syncs the owner of a link. With an unknown owner in its record, the writer makes the link anew.
    if (is_link && changes.sets != 0 && same_inode(old.disk, record.disk)) record.metadata = {};
    command.changes = std::move(changes);
}

}  // namespace lockstep::sync::detail
