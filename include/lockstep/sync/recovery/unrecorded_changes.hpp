// Corrects the records for committed moves, removals and edits that reached the disk, but not the journal. A scan would
// take them for edits of a user. Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/sync/committed_changes.hpp>
#include <lockstep/sync/recovery/disk.hpp>

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

template <file_system FileSystem>
class unrecorded_changes {
public:
    unrecorded_changes(recovering_disk<FileSystem>& disk, const committed_changes& changes)
        : disk_(disk), changes_(changes) {}

    void run() {
        find_moved();
        for (const auto& [volume, unused] : disk_.volumes) {
            disk_.use_volume(volume);
            find_parked();
        }
        forget_removed();
        forget_replaced();
    }

private:
    /// Finds moves that were committed and done on this disk, but not recorded before the run ended. A user may have
    /// created another file at the old path since. A scan alone would take that file for an edit of the moved entry,
    /// and the cluster would write it over the file at the new path.
    void find_moved() {
        std::map<std::string, local_record> found;  // in order of path, so that parents come first
        std::vector<entry_id> unknown;
        for (const auto& move : changes_.moved) {
            const local_record* old = records_.find(move.entry);
            if (!old) continue;
            local_record record = *old;
            const auto at_path = disk_.status_of(move.path);
            if (!disk_.use_volume(volume_of(records_, records_.path_of(old->where).value_or("")))) continue;
            const auto parked = fs_.status_at(*disk_.staging, parked_name(move.entry));
            if (at_path && same_inode(*at_path, old->disk)) {
                disk_.unsynced.insert(split_path(move.path).parent);
                if (const auto from = records_.path_of(old->where.parent)) disk_.unsynced.insert(*from);
                record.where = move.where;
                record.placement_version = move.placement_version;
                record.parked = false;
            } else if (parked && same_inode(*parked, old->disk)) {
                record.parked = true;
            } else {
                if (is_moved_by_copy(move, *old)) unknown.push_back(move.entry);
                continue;
            }
            found.emplace(move.path, std::move(record));
        }
        sometimes(probe::copied_move_unrecorded, !unknown.empty());
        for (entry_id id : unknown) records_.erase(id);
        // Entries may have exchanged their places. The scan finds those again that cannot be put at their new place.
        for (const auto& [path, record] : found) records_.erase(record.id);
        for (const auto& [path, record] : found)
            if (record.parked || stands_at(record.where.parent, split_path(path).parent)) disk_.put(record);
        sometimes(probe::move_done_unrecorded, !found.empty());
    }

    /// Whether the move may have been done as a copy to another disk, and its record lost in a power failure. The
    /// copy's inode is then unknown, and a file at the old path may be a new one. So the entry is forgotten: the scan
    /// recognises the copy by its content, or the cluster's content is written again.
    bool is_moved_by_copy(const committed_move& move, const local_record& old) {
        if (!old.doubted || !move.maybe_done) return false;
        const auto path = records_.path_of(old.where);
        const auto now = path ? disk_.status_of(*path) : std::nullopt;
        return !now || !same_inode(*now, old.disk);
    }

    /// Whether the local tree has this directory at this path. Another directory may have the path, while the entry is
    /// recorded elsewhere, even inside that other one.
    bool stands_at(entry_id id, const std::string& path) const {
        const auto believed = records_.path_of(id);
        return believed && *believed == path;
    }

    /// Finds files and directories that were parked when the run ended, before that was recorded. If a record has the
    /// same inode, the entry is parked. Otherwise it is a user's edit that had just been committed, and later changes
    /// to it may not be in the cluster. It is then checked as an edit of its entry, or returns to the top level.
    void find_parked() {
        const auto items = fs_.list(*disk_.staging);
        if (!items) return;
        for (const auto& item : *items) {
            // Skip a displaced file that was about to become this entry.
            if (disk_.out.state.intents.contains(item.name)) continue;
            const auto id = entry_of_parked(item.name);
            const auto status = id ? fs_.status_at(*disk_.staging, item.name) : make_error_code(errc::not_found);
            if (!status) continue;
            const local_record* const record = records_.find(*id);
            const auto path = record && !record->parked ? records_.path_of(*id) : std::nullopt;
            const auto at_path = path ? disk_.status_of(*path) : std::nullopt;
            if (at_path && status->type != file_type::directory && same_inode(*at_path, *status)) {
                (void)fs_.remove_file(*disk_.staging,
                                      item.name);  // both names are the same file: the rename was half done
                continue;
            }
            if (record && same_inode(*status, record->disk)) {
                local_record parked = *record;
                if (const auto from = records_.path_of(record->where.parent)) disk_.unsynced.insert(*from);
                parked.parked = true;
                disk_.put(parked);
                continue;
            }
            const folder::entry* const now = changes_.now.find(*id);
            const bool may_be_edit =
                now && now->type != folder::entry_type::directory && now->type == entry_type_of(status->type);
            if (may_be_edit)
                disk_.out.displaced.push_back({item.name, changes_.now.path_of(*id).value_or(""), unseen(*now, *status),
                                               false, disk_.staging_volume});
            else if (auto top = fs_.open_directory_at(*disk_.root, disk_.staging_volume))
                (void)return_to_root(fs_, *disk_.staging, *top, item.name);
        }
    }

    /// Builds a record of the committed entry that matches a file by content only, not by stamps. Nobody knows from
    /// which version the user's edit was made, and others may have edited the file since. So the record has no base
    /// version, and a different content becomes a conflict copy.
    static local_record unseen(const folder::entry& now, const file_status& disk) {
        local_record record;
        record.id = now.id;
        record.where = now.where;
        record.type = now.type;
        record.mode = now.mode;
        record.mtime_ns = now.mtime_ns;
        record.hash = now.hash;
        record.size = now.size;
        record.placement_version = now.placement_version;
        record.disk = disk;
        record.stamps_trusted = false;
        return record;
    }

    /// Forgets entries that the cluster removed, unless their file is unchanged at its place. Such a file is removed by
    /// the planner. Otherwise a user of this disk removed or moved it. A move must win over the removal, because this
    /// node may have mistaken the move for a removal when it saw only the old path. So a scan treats whatever it finds
    /// of the entry as new.
    void forget_removed() {
        std::vector<entry_id> elsewhere;
        for (entry_id id : changes_.removed) {
            const local_record* record = records_.find(id);
            const auto path = records_.path_of(id);
            if (!record || !path || disk_.is_away(*path)) continue;
            const auto now = disk_.status_of(*path);
            if (!now || !same_inode(*now, record->disk)) {
                sometimes(probe::removed_elsewhere_while_down);
                elsewhere.push_back(id);
            }
        }
        for (entry_id id : elsewhere) records_.erase(id);
    }

    /// Forgets the inode of an entry if another file is at its path and the committed content has changed. That change
    /// may be an edit from this node, which was committed but not recorded. If the recorded file still exists
    /// elsewhere, it no longer belongs to the entry. Otherwise it would be taken for the moved entry, and overwritten
    /// with the new content. If no edit of this node is missing in the records, the change came from another node. If a
    /// user has moved the file, that change is then written at the new path.
    void forget_replaced() {
        for (entry_id id : changes_.written) {
            const local_record* known = records_.find(id);
            const auto path = known && !known->parked ? records_.path_of(id) : std::nullopt;
            if (!path || disk_.is_away(*path)) continue;
            const auto now = disk_.status_of(*path);
            if (!now && disk_.out.state.has_own_edits && !changes_.own_edits.contains(id)) continue;
            if (now && same_inode(*now, known->disk)) continue;
            sometimes(probe::replaced_while_unrecorded);
            local_record record = *known;
            record.disk = {};
            record.stamps_trusted = false;
            disk_.put(record);
        }
    }

    recovering_disk<FileSystem>& disk_;
    FileSystem& fs_ = disk_.fs;
    local_tree& records_ = disk_.out.state.synced;
    const committed_changes& changes_;
};

}  // namespace lockstep::sync
