// Decides which findings save_pace.hpp may delay. A save never waits while something else depends on it: a committed
// change of the same file, or the removal of a file with the same content. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/scan/save_pace.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

/// Whether a finding is a new content of a closed file. `known` is the local record of its path, if any.
inline bool is_save(const finding& found, const known_record& known) {
    if (found.disk.type != file_type::regular || found.has_writer) return false;
    // A large file with the known stat result is read only because its timestamps were too recent.
    if (found.what == finding::kind::large) return !known || !same_state(known->disk, found.disk);
    return found.what == finding::kind::appeared || (found.what == finding::kind::changed && found.content_changed);
}

/// Whether the cluster has changed the file since `known`. That change cannot be written before the save is decided.
inline bool is_overtaken(const local_record& known, const folder::tree& committed, const edit_tracker& tracker) {
    if (tracker.is_busy(known.id)) return false;
    const folder::entry* const now = committed.find(known.id);
    return !now || now->content_version != known.content_version || now->where != known.where ||
           now->mode != known.mode || now->mtime_ns != known.mtime_ns || now->metadata != known.metadata;
}

/// Releases the saves that have the content of a missing file, and returns their paths. After `cp a b; rm a` or
/// `mv a b`, the edit of b must be proposed first. Otherwise the cluster would lack the content for a while.
inline std::vector<std::string> release_copies(save_pace& pace, const std::vector<finding>& findings,
                                               const local_tree& local) {
    if (!pace.any_waits()) return {};
    std::vector<entry_id> missing;
    for (const finding& found : findings)
        if (found.what == finding::kind::vanished) missing.push_back(found.entry);
    if (missing.empty()) return {};
    std::set<content_hash> hashes;
    std::set<std::uint64_t> inodes;
    while (!missing.empty()) {
        const known_record record = local.find(missing.back());
        missing.pop_back();
        if (!record) continue;
        for (entry_id child : local.children(record->id)) missing.push_back(child);
        if (record->type != folder::entry_type::file) continue;
        hashes.insert(record->hash);
        inodes.insert(record->disk.inode);
    }
    return pace.release([&](const std::string&, const file_status& disk, const content_hash& hash) {
        return hashes.contains(hash) || inodes.contains(disk.inode);
    });
}

}  // namespace lockstep::sync
