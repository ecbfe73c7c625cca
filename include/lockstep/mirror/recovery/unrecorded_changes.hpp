// Corrects the local records for committed moves, removals and edits that reached the disk, but not the journal.
// Otherwise a scan would take these changes for new edits by a user. Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/mirror/recovery/committed_changes.hpp>
#include <lockstep/mirror/recovery/disk.hpp>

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
    /// Finds committed moves that reached the disk, but not the journal. Suppose that `a` was moved to `b`, and a user
    /// has created a new `a` since. A scan would take the new `a` for an edit of the moved file, and that edit would
    /// overwrite `b`.
    void find_moved() {
        std::map<std::string, local_record> found;  // in order of path, so that parents come first
        std::vector<entry_id> unknown;
        for (const auto& move : changes_.moved) {
            const known_record old = records_.find(move.entry);
            if (!old) continue;
            local_record record = *old;
            const auto at_path = disk_.status_of(move.path);
            if (!disk_.use_volume(volume_of(records_, records_.path_of(old->where).value_or("")))) continue;
            const auto parked = fs_.status_at(*disk_.staging, parked_name(move.entry));
            if (at_path && same_inode(*at_path, old->disk)) {
                if (is_recorded_place(move.path, *old)) continue;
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
        // Erase all records before adding any, since two files may have swapped paths. A record whose new parent is not
        // at the expected path stays erased, and the first scan finds its file again.
        for (const auto& [path, record] : found) records_.erase(record.id);
        for (const auto& [path, record] : found)
            if (record.parked || stands_at(record.where.parent, split_path(path).parent)) disk_.put(record);
        sometimes(probe::move_done_unrecorded, !found.empty());
    }

    /// Whether `path` is the recorded name in the recorded directory. An entry has its committed path before its move,
    /// if its new parent is going to replace the old one.
    bool is_recorded_place(const std::string& path, const local_record& record) {
        const split_path at(path);
        const known_record parent = records_.find(record.where.parent);
        if (record.parked || !parent || at.parent.empty() || at.name != record.where.name) return false;
        const auto there = disk_.status_of(at.parent);
        return there && same_inode(*there, parent->disk);
    }

    /// Whether the move may have been done as a copy to another volume, with a power failure before the journal was
    /// durable. The copy's inode is then unknown, and a file at the old path may be a new one. So the caller erases the
    /// local record. A scan then recognises the copy by its content, or the committed file is written again.
    bool is_moved_by_copy(const committed_move& move, const local_record& old) {
        if (!old.doubted || !move.maybe_done) return false;
        const auto path = records_.path_of(old.where);
        const auto now = path ? disk_.status_of(*path) : std::nullopt;
        return !now || !same_inode(*now, old.disk);
    }

    /// Whether the local tree has the directory `id` at `path`. If not, `id` may still be recorded inside the directory
    /// that moved, and making `id` its parent would form a cycle.
    bool stands_at(entry_id id, const std::string& path) const {
        const auto believed = records_.path_of(id);
        return believed && *believed == path;
    }

    /// Finds files and directories that the last run parked in staging without writing that to the journal. If the
    /// entry's local record has the same inode, the record is set to `parked`. Otherwise the file is a user's edit that
    /// had just been committed, and the user may have written more to it since. It is then checked for such writes. If
    /// the committed tree has no matching file, it moves to the top directory of the volume, where a scan finds it.
    void find_parked() {
        const auto items = fs_.list(*disk_.staging);
        if (!items) return;
        for (const auto& item : *items) {
            // A file with an intent was already handled by intent_recovery.
            if (disk_.out.state.intents.contains(item.name)) continue;
            const auto id = entry_of_parked(item.name);
            const auto status = id ? fs_.status_at(*disk_.staging, item.name) : make_error_code(errc::not_found);
            if (!status) continue;
            const known_record record = records_.find(*id);
            const auto path = record && !record->parked ? records_.path_of(*id) : std::nullopt;
            const auto at_path = path ? disk_.status_of(*path) : std::nullopt;
            if (at_path && status->type != file_type::directory && same_inode(*at_path, *status)) {
                (void)fs_.remove_file(*disk_.staging,
                                      item.name);  // a rename by link and unlink was interrupted before the unlink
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
                disk_.out.displaced.push_back({.staged = item.name,
                                               .path = changes_.now.path_of(*id).value_or(""),
                                               .expected = unseen(*now, *status),
                                               .volume = disk_.staging_volume});
            else if (auto top = fs_.open_directory_at(*disk_.root, disk_.staging_volume))
                (void)return_to_root(fs_, *disk_.staging, *top, item.name);
        }
    }

    /// Builds a local record for comparing a file in staging with the committed entry `now`, by hash. The base version
    /// of the user's edit is unknown, and other nodes may have edited the file since. So `content_version` stays unset,
    /// which makes a different content a conflict copy.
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

    /// Handles entries that the cluster has removed. If the file is still at its path, its local record stays, and a
    /// later batch deletes the file. Otherwise a user may have moved the file, and this node may have proposed the
    /// removal by mistake, having seen only the old path. So the record is erased: a scan then finds the moved file as
    /// a new one, and it is not deleted.
    void forget_removed() {
        std::vector<entry_id> elsewhere;
        for (entry_id id : changes_.removed) {
            const known_record record = records_.find(id);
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

    /// Clears the inode in a local record if the committed content has changed and that inode has left its path.
    ///
    /// Suppose that an editor saved with `mv f f~` and a new `f`, and the edit was committed but did not reach the
    /// journal. With the old inode in the record, `f~` could be taken for the moved `f`, and be overwritten.
    ///
    /// The inode stays if no file is at the path and the change is known to come from another node. A user may then
    /// have really moved the file, and the change belongs at the new path.
    void forget_replaced() {
        for (entry_id id : changes_.written) {
            const known_record known = records_.find(id);
            const auto path = known && !known->parked ? records_.path_of(id) : std::nullopt;
            if (!path || disk_.is_away(*path)) continue;
            const auto now = disk_.status_of(*path);
            if (!now && disk_.out.state.knows_all_own_edits && !changes_.own_edits.contains(id)) continue;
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
