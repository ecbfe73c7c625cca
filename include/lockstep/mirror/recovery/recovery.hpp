// Recovery after a crash or stop: finds out which writes of the last run reached the disk. Before the first scan, it
// compares the disk with the intents (journal records that announce a write). Blocking: runs on a lane.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/mirror/local/directory_sync.hpp>
#include <lockstep/mirror/recovery/intents.hpp>
#include <lockstep/mirror/recovery/stray_files.hpp>
#include <lockstep/mirror/recovery/unrecorded_changes.hpp>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

template <file_system FileSystem>
class disk_recovery {
public:
    using directory = typename FileSystem::directory;

    disk_recovery(FileSystem& fs, root_location where, journal_state state, committed_changes changes = {})
        : disk_{fs, std::move(where)}, changes_(std::move(changes)) {
        disk_.out.state = std::move(state);
    }
    disk_recovery(const disk_recovery&) = delete;
    disk_recovery& operator=(const disk_recovery&) = delete;

    recovered_disk run() {
        auto opened = open_root(fs_, disk_.where);
        if (!opened) {
            disk_.out.root_error = opened.error();
            return std::move(disk_.out);
        }
        auto staging = open_staging(fs_, *opened, {});
        if (!staging) {
            disk_.out.root_error = staging.error();
            return std::move(disk_.out);
        }
        disk_.volumes[{}] = std::make_shared<directory>(std::move(*staging));
        mark_mounts(records_, [&](const local_record& record) {
            const auto now = bare_directory(fs_, opened->root, records_.path_of(record.id).value_or(""));
            return now && same_inode(*now, record.disk);
        });
        disk_.open_volumes(*opened);
        disk_.root = std::make_shared<directory>(std::move(opened->root));
        disk_.use_volume({});
        auto intents = std::exchange(disk_.out.state.intents, {});
        for (auto& [name, intent] : intents) intent_recovery(disk_).complete(std::move(intent));
        // Deepest directories first, because a mode may deny access to everything below.
        std::map<std::string, loosened_record, std::greater<>> by_path;
        for (auto& [key, loosened] : std::exchange(disk_.out.state.loosened, {}))
            by_path[loosened.path] = std::move(loosened);
        for (const auto& [path, loosened] : by_path) restore_mode(loosened);
        unrecorded_changes(disk_, changes_).run();
        drop_orphans();
        for (const auto& [volume, unused] : disk_.volumes) {
            disk_.use_volume(volume);
            clear_staging();
        }
        sync_names();
        return std::move(disk_.out);
    }

private:
    /// Fsyncs the directories in which the last run renamed files, since it may have ended before its own fsync. The
    /// journal is about to describe these renames, so a power failure must no longer be able to undo them.
    void sync_names() {
        // A reader may have moved a file aside. Back in staging without its intent, the file would be deleted.
        if (disk_.unsynced.empty() && !changes_.is_reader) return;
        const auto failed = [this](const result<>& synced) {
            if (synced) return false;
            disk_.out.root_error = synced.error();
            disk_.out.final = synced.error() != errc::too_many_open_files;  // then no fsync was tried
            return true;
        };
        for (const std::string& path : disk_.unsynced)
            if (failed(sync_directory_at(fs_, *disk_.root, path))) return;
        for (const auto& [volume, staging] : disk_.volumes)
            if (failed(fs_.sync_directory(*staging))) return;
    }

    /// Restores the mode of a directory that the last run made writable temporarily (temporary_permissions.hpp). Does
    /// nothing if a user has changed the mode since.
    void restore_mode(const loosened_record& loosened) {
        if (const auto there = disk_.status_of(loosened.path); !there || !same_inode(*there, loosened.disk))
            return record_lent_mode(loosened.disk);
        auto opened = fs_.open_directory_at(*disk_.root, loosened.path);
        if (!opened) return;
        const auto now = fs_.status(*opened);
        const bool still_lent =
            now && same_inode(*now, loosened.disk) && now->mode == (loosened.disk.mode | loosened_bits);
        sometimes(probe::lent_rights_taken_back, still_lent);
        if (still_lent) (void)fs_.set_mode(*opened, loosened.disk.mode);
    }

    /// A user has moved the directory. The scan that finds it must not take the temporary mode for an edit, and a later
    /// batch sets the committed one.
    void record_lent_mode(const file_status& before) {
        known_record record = records_.find_inode(before);
        if (!record || record->disk.mode != before.mode) return;
        record->mode |= loosened_bits;
        record->disk.mode |= loosened_bits;
        disk_.put(*record);
    }

    /// Erases local records whose parent directory has no record. Records are written to the journal without fsync, so
    /// a crash may have lost the parent's. The first scan finds these files again.
    void drop_orphans() {
        std::vector<entry_id> orphans;
        records_.for_each([&](const local_record& r) {
            if (!r.parked && !records_.is_rooted(r.where.parent)) orphans.push_back(r.id);
        });
        for (entry_id id : orphans) records_.erase(id);
    }

    /// Deletes the unfinished files in staging, which are those without an intent. If the journal is damaged, or the
    /// name is a replaced_name(), the file may hold a user's edit instead. It is then preserved for an administrator.
    void clear_staging() {
        auto items = fs_.list(*disk_.staging);
        if (!items) return;
        for (const auto& item : *items) {
            if (item.name.starts_with(retired_prefix)) disk_.out.has_retired = true;
            const bool built = item.name.rfind(staged_prefix, 0) == 0;
            if (!built || disk_.out.state.intents.contains(item.name)) continue;
            if (disk_.out.state.damaged || item.name.ends_with(replaced_name(""))) {
                (void)keep_for_administrator(fs_, *disk_.staging, item.name);
                continue;
            }
            sometimes(probe::staging_cleared);
            disk_.discard(item.name, item.type);
        }
    }

    recovering_disk<FileSystem> disk_;
    FileSystem& fs_ = disk_.fs;
    local_tree& records_ = disk_.out.state.synced;
    committed_changes changes_;
};

template <file_system FileSystem>
recovered_disk run_recovery(FileSystem& fs, root_location where, journal_state state, committed_changes changes) {
    return disk_recovery<FileSystem>(fs, std::move(where), std::move(state), std::move(changes)).run();
}

}  // namespace lockstep::sync
