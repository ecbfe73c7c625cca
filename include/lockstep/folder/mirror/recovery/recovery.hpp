// Recovery after a crash or stop. Before the first scan, it compares the disk with the journal's proposals and intents.
// Afterwards, the disk differs from the local records only by edits that were never committed. Blocking: runs on a lane.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/local/directory_sync.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/recovery/before_0_6.hpp>
#include <lockstep/folder/mirror/recovery/in_place_steps.hpp>
#include <lockstep/folder/mirror/recovery/intents.hpp>
#include <lockstep/folder/mirror/recovery/stray_files.hpp>
#include <lockstep/folder/mirror/recovery/unconfirmed_recovery.hpp>
#include <lockstep/folder/mirror/recovery/unrecorded_changes.hpp>

#include <algorithm>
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
        auto staging = opened ? open_staging(fs_, *opened, {}) : opened.error();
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
        disk_.out.uncleared = disk_.away;
        disk_.root = std::make_shared<directory>(std::move(opened->root));
        disk_.use_volume({});
        correct_records();
        for (const auto& [volume, unused] : disk_.volumes) {
            disk_.use_volume(volume);
            clear_staging();
        }
        make_durable();
        return std::move(disk_.out);
    }

private:
    using finder_type = detail::entry_finder<FileSystem>;

    /// Follows the last run: each proposal or intent makes all earlier records durable, so only the last batch is open.
    void correct_records() {
        journal_state& state = disk_.out.state;
        auto edited = take_own_edits(state, changes_);
        const std::vector<intent_record> intents = take_intents();
        finder_type finder(disk_);
        for (const auto& [id, states] : edited)
            for (const known_record& each : states)
                if (each) finder.expect(*each);
        for (intent_record intent : intents) {
            if (!intent.in_place) intent.record.disk = intent.built;
            finder.expect(intent.record);
        }
        detail::unconfirmed_recovery(disk_, finder, changes_.now).run(std::move(edited));

        const std::vector<intent_record> steps = steps_in_place(intents);
        detail::in_place_steps(disk_, finder).find_moves(steps);
        for (const intent_record& intent : intents)
            if (!intent.in_place) intent_recovery(disk_, finder).complete(intent);
        detail::in_place_steps(disk_, finder).find_others(steps);
        state.taken.clear();

        // Deepest directories first, because a mode may deny access to everything below.
        std::map<std::string, loosened_record, std::greater<>> by_path;
        for (auto& [key, loosened] : std::exchange(state.loosened, {})) by_path[loosened.path] = std::move(loosened);
        for (const auto& [path, loosened] : by_path) restore_mode(loosened, finder);
        unrecorded_changes(disk_, finder, changes_).run();
        drop_orphans();
        detail::forget_parts_beyond(changes_.scope, records_);
        assert_recovered();
    }

    /// Each record has a path that a scan can compare, and clear_staging() will delete no file that may hold a
    /// user's edit.
    void assert_recovered() const {
        records_.for_each(
            [&](const local_record& r) { LOCKSTEP_ASSERT(r.parked || records_.is_rooted(r.where.parent)); });
        for (const displaced_item& item : disk_.out.displaced)
            LOCKSTEP_ASSERT(!item.staged.starts_with(staged_prefix) || disk_.out.state.intents.contains(item.staged));
    }

    /// In the order of their steps, whose numbers end the names.
    std::vector<intent_record> take_intents() {
        std::vector<intent_record> intents;
        for (auto& [name, intent] : std::exchange(disk_.out.state.intents, {})) intents.push_back(std::move(intent));
        std::ranges::sort(intents, {}, [](const intent_record& i) { return std::pair(i.staged.size(), i.staged); });
        return intents;
    }

    /// Steps on a volume that is not mounted wait for a later start, unless their entry gets another record by then.
    std::vector<intent_record> steps_in_place(const std::vector<intent_record>& intents) {
        std::vector<intent_record> steps;
        if (disk_.out.state.lacks_move_intents) steps = detail::committed_moves(records_, changes_.now);
        for (const intent_record& intent : intents) {
            const known_record known = records_.find(intent.record.id);
            if (!intent.in_place || (known && known->placement_version > intent.record.placement_version)) continue;
            if (disk_.is_away(intent.record.where)) disk_.out.state.intents.emplace(intent.staged, intent);
            else steps.push_back(intent);
        }
        return steps;
    }

    /// Fsyncs what the last run and its users have changed, since it may have ended before its own fsync. The journal is
    /// about to describe these changes, so a power failure must no longer be able to undo them.
    void make_durable() {
        // A reader may have moved a file aside. Back in staging without its intent, the file would be deleted.
        if (disk_.unsynced.empty() && !changes_.is_reader) return;
        const auto failed = [this](const result<>& synced) {
            if (synced) return false;
            disk_.out.root_error = synced.error();
            disk_.out.final = !lockstep::detail::is_shortage(synced.error());  // then no fsync was tried
            return true;
        };
        for (const std::string& path : disk_.unsynced_files)
            if (failed(sync_file(path))) return;
        add_ancestors(disk_.unsynced);
        for (const std::string& path : disk_.unsynced)
            if (failed(sync_directory_at(fs_, *disk_.root, path))) return;
        for (const auto& [volume, staging] : disk_.volumes)
            if (failed(fs_.sync_directory(*staging))) return;
    }

    /// A file that cannot be opened has been changed by a user again.
    result<> sync_file(const std::string& path) {
        const split_path at(path);
        auto parent = disk_.open(at.parent);
        auto file = parent ? detail::conclusive(fs_.open_file(*parent, at.name, open_mode::read, 0)) : parent.error();
        return file ? sync_users_file(fs_, *file) : result<>();
    }

    /// Restores the mode of a directory that the last run made writable temporarily (temporary_permissions.hpp). Does
    /// nothing if a user has changed the mode since.
    void restore_mode(const loosened_record& loosened, finder_type& finder) {
        const auto there = disk_.status_of(loosened.path);
        const auto found = there && same_inode(*there, loosened.disk) ? detail::sighting{loosened.path, *there}
                                                                      : finder.search(loosened.disk, loosened.path);
        if (!found || found->disk.mode != (loosened.disk.mode | loosened_bits)) return;
        sometimes(probe::lent_rights_taken_back);
        auto opened = disk_.open(found->path);
        const bool is_restored = opened && fs_.set_mode(*opened, loosened.disk.mode) && fs_.sync_directory(*opened);
        // Neither mode is a user's edit. A later batch sets the committed one.
        known_record record =
            records_.find_inode(found->disk, records_.resolve(split_path(loosened.path).parent).value_or(root_entry));
        if (!record || (record->disk.mode != found->disk.mode && record->disk.mode != loosened.disk.mode)) return;
        const std::uint32_t mode = is_restored ? loosened.disk.mode : found->disk.mode;
        if (!is_restored && !record->users_mode) record->users_mode = recorded_mode(*record, loosened.disk.mode);
        record->mode = recorded_mode(*record, mode);
        record->disk.mode = mode;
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
        auto items = detail::conclusive(fs_.list(*disk_.staging));
        if (!items) return;
        for (const auto& item : *items) {
            if (item.name.starts_with(retired_prefix)) disk_.out.has_retired = true;
            if (!item.name.starts_with(staged_prefix) || disk_.out.state.intents.contains(item.name)) continue;
            if (disk_.out.state.damaged || item.name.ends_with(replaced_name(""))) {
                (void)keep_for_administrator(fs_, *disk_.staging, item.name);
                continue;
            }
            sometimes(probe::staging_cleared);
            const bool is_left = disk_.discard(item.name, item.type);
            if (is_left) disk_.out.undeleted[disk_.staging_volume].push_back(item.name);
        }
    }

    recovering_disk<FileSystem> disk_;
    FileSystem& fs_ = disk_.fs;
    local_tree& records_ = disk_.out.state.synced;
    committed_changes changes_;
};

template <file_system FileSystem>
recovered_disk run_recovery(FileSystem& fs, root_location where, journal_state state, committed_changes changes) {
    try {
        return disk_recovery<FileSystem>(fs, std::move(where), std::move(state), std::move(changes)).run();
    } catch (const detail::shortage& met) {
        return failed_recovery(met.why);
    }
}

}  // namespace lockstep::sync
