// The last phase of recovery. Finds parked files without a record, and keeps records of entries that the cluster has
// removed or written from claiming a file that a user has moved. Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/recovery/committed_changes.hpp>
#include <lockstep/folder/mirror/recovery/covered_directories.hpp>
#include <lockstep/folder/mirror/recovery/entry_finder.hpp>

namespace lockstep::sync {

template <file_system FileSystem>
class unrecorded_changes {
public:
    unrecorded_changes(recovering_disk<FileSystem>& disk, detail::entry_finder<FileSystem>& finder,
                       const committed_changes& changes)
        : disk_(disk), finder_(finder), changes_(changes) {}

    void run() {
        for (const auto& [volume, unused] : disk_.volumes) {
            disk_.use_volume(volume);
            find_parked();
        }
        const local_tree before = records_;
        before.for_each([&](const local_record& record) {
            const folder::entry* const now = changes_.now.find(record.id);
            if (now && (now->content_version == record.content_version || now->hash == record.hash)) return;
            const auto path = before.path_of(record.id);
            const entry_id directory = record.type == folder::entry_type::directory ? record.id : record.where.parent;
            if (!path || disk_.is_away(*path) || covered_.contains(before, directory)) return;
            if (now) forget_if_replaced(record);
            else forget_if_elsewhere(record);
        });
    }

private:
    /// Finds files and directories that the last run parked in staging without writing that to the journal. If the
    /// entry's local record has the same inode, the record is set to `parked`. Otherwise the file is a user's edit that
    /// had just been committed, and the user may have written more to it since. It is then checked for such writes. If
    /// the committed tree has no matching file, it moves to the top directory of the volume, where a scan finds it.
    void find_parked() {
        const auto items = detail::conclusive(fs_.list(*disk_.staging));
        if (!items) return;
        for (const auto& item : *items) {
            // A file with an intent was already handled by intent_recovery.
            if (disk_.out.state.intents.contains(item.name)) continue;
            const auto id = entry_of_parked(item.name);
            const auto status = id ? disk_.status_in_staging(item.name) : make_error_code(errc::not_found);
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
            else if (auto top = disk_.open(disk_.staging_volume))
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
        record.metadata = now.metadata;
        record.mtime_ns = now.mtime_ns;
        record.hash = now.hash;
        record.size = now.size;
        record.placement_version = now.placement_version;
        record.disk = disk;
        record.stamps_trusted = false;
        return record;
    }

    /// Handles an entry that the cluster has removed. If the file is still at its path, its local record stays, and a
    /// later batch deletes the file. Otherwise a user may have moved the file, and this node may have proposed the
    /// removal by mistake, having seen only the old path. So the record is erased: a scan then finds the moved file as
    /// a new one, and it is not deleted.
    void forget_if_elsewhere(const local_record& record) {
        if (!finder_.has_left(record)) return;
        // After a save by rename, only the record knows the owner and ACL that the returning file must have.
        const bool keeps_metadata =
            record.metadata && record.type == folder::entry_type::file && disk_.out.state.knows_all_own_edits;
        if (const auto now = keeps_metadata ? finder_.occupant(record) : std::nullopt;
            now && now->disk.type == file_type::regular)
            return forget_if_replaced(record);
        sometimes(probe::removed_elsewhere_while_down);
        // Otherwise a power failure could bring the name back, without a record.
        finder_.sync_parent(record.where);
        records_.erase(record.id);
    }

    /// Clears the inode in a local record if the committed content has changed and that inode has left its path.
    ///
    /// Suppose that an editor saved with `mv f f~` and a new `f`, and the edit was committed but did not reach the
    /// journal. With the old inode in the record, `f~` could be taken for the moved `f`, and be overwritten.
    ///
    /// The inode stays if nothing of its type is at the path, and the change is known to come from another node. A user
    /// may then have really moved the file, and the change belongs at the new path.
    void forget_if_replaced(local_record record) {
        const auto now = finder_.occupant(record);
        const bool has_successor = now && now->disk.type == record.disk.type;
        if (has_successor ? same_inode(now->disk, record.disk) : disk_.out.state.knows_all_own_edits) return;
        sometimes(probe::replaced_while_unrecorded);
        // Otherwise a power failure could bring the old inode back, and no record would know it.
        finder_.sync_parent(record.where);
        record.disk = {};
        record.stamps_trusted = false;
        disk_.put(record);
    }

    recovering_disk<FileSystem>& disk_;
    detail::entry_finder<FileSystem>& finder_;
    FileSystem& fs_ = disk_.fs;
    local_tree& records_ = disk_.out.state.synced;
    const committed_changes& changes_;
    detail::covered_directories<FileSystem> covered_{disk_};
};

}  // namespace lockstep::sync
