// Adapts the journal's local records to a copy of the replicated directory, such as a restored backup. Copied files
// have new inode numbers, so each record is matched with the file at its path. Blocking: runs on a lane.
#pragma once

#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/path_statuses.hpp>
#include <lockstep/folder/mirror/local/shortage.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sync {

/// A copy may be incomplete, so a missing file must not count as removed. Its record is erased, and the node then
/// fetches the file from the cluster.
template <file_system FileSystem>
class relocated_records {
public:
    using directory = typename FileSystem::directory;

    /// Without `may_be_backup`, a file with an earlier mtime than its record is an edit like any other.
    relocated_records(FileSystem& fs, directory& root, directory& staging, bool may_be_backup = true)
        : fs_(fs), staging_(staging), paths_(fs, root), may_be_backup_(may_be_backup) {}

    journal_state run(journal_state state) {
        for (auto& [name, intent] : state.intents) relocate(intent);
        for (auto& [key, loosened] : state.loosened)
            if (const auto now = paths_.find(loosened.path))
                loosened.disk.inode = now->inode, loosened.disk.birth_ns = now->birth_ns;
        struct placed {
            std::string path;
            entry_id id;
        };
        std::vector<placed> all;
        state.synced.for_each(
            [&](const local_record& r) { all.push_back({state.synced.path_of(r.id).value_or(""), r.id}); });
        std::ranges::sort(all, {}, &placed::path);  // so that names of one directory are together
        state.synced.set_root({});
        std::vector<std::string> absent;  // volumes whose files are not in the copy; their records stay unchanged
        const local_tree recorded = state.synced;
        for (const placed& at : all) {
            const std::string& path = at.path;
            local_record record = *recorded.find(at.id);
            if (std::ranges::any_of(absent, [&](const std::string& mount) { return path.starts_with(mount + "/"); }))
                continue;
            const auto now = record.parked  ? status_in(staging_, parked_name(record.id))
                             : path.empty() ? std::nullopt
                                            : paths_.find(path);
            if (record.disk.mount == mount_point::yes && !has_its_content(recorded, record, path, now)) {
                absent.push_back(path);
                continue;
            }
            if (!now && record.held == hold::none) {
                state.synced.erase(record.id);
                continue;
            }
            adapt(record, now);
            state.synced.put(record);
        }
        return state;
    }

private:
    /// Whether the files of the volume at `path` are present, either mounted or copied. If not, the copy has at most
    /// the bare mount point.
    bool has_its_content(const local_tree& recorded, const local_record& record, const std::string& path,
                         const std::optional<file_status>& now) {
        if (!now) return false;
        if (now->mount == mount_point::yes) return true;
        return std::ranges::any_of(recorded.children(record.id), [&](entry_id child) {
            return paths_.find(path + "/" + recorded.find(child)->where.name).has_value();
        });
    }

    /// Updates `record` with `now`, the stat result of the copied file. Copying may have changed mtime and permissions.
    /// The record takes these values, so that a scan sees no edit, and the node then restores the committed values.
    void adapt(local_record& record, const std::optional<file_status>& now) const {
        record.listed_ns = 0;
        record.seen = {};  // a copy may have lost owners and attributes
        if (!now || entry_type_of(now->type) != record.type || now->type == file_type::other) {
            record.disk = {};
            record.stamps_trusted = false;
            return;
        }
        const bool is_directory = record.type == folder::entry_type::directory;
        // A file with an earlier mtime than its record comes from an older backup. It must not count as a new edit.
        if (may_be_backup_ && record.type == folder::entry_type::file && now->mtime_ns < record.disk.mtime_ns)
            record.doubted = true;
        const bool same_times = now->mtime_ns == record.disk.mtime_ns;
        record.stamps_trusted = record.stamps_trusted && same_times && now->size == record.disk.size;
        if (record.type == folder::entry_type::file || (is_directory && !same_times))
            folder::take_users_mode(record, recorded_mode(record, now->mode));
        if (!same_times && !is_directory) record.mtime_ns = record.type == folder::entry_type::file ? now->mtime_ns : 0;
        // If the copy preserved a directory's mtime, a different mode is a user's chmod. Keep the old mode in the
        // record, so that the next scan finds the difference.
        const std::uint32_t mode = is_directory && same_times ? record.disk.mode : now->mode;
        record.disk = *now;
        record.disk.mode = mode;
    }

    /// Updates the inode numbers in an intent. Recovery uses them to tell the new file from the one that it replaces.
    void relocate(intent_record& intent) {
        const auto staged = status_in(staging_, intent.staged);
        const auto placed = paths_.find(intent.path);
        const auto is = [](const std::optional<file_status>& now, const file_status& known) {
            return now && now->type == known.type && now->mtime_ns == known.mtime_ns &&
                   (known.type == file_type::directory || now->size == known.size);
        };
        if (is(staged, intent.built)) intent.built = *staged;
        else if (is(placed, intent.built)) intent.built = *placed;
        if (!intent.expected) return;
        if (is(staged, intent.expected->disk)) intent.expected->disk = *staged;
        else intent.expected->stamps_trusted = false;
    }

    std::optional<file_status> status_in(directory& where, const std::string& name) {
        auto status = detail::conclusive(fs_.status_at(where, name));
        return status ? std::optional(*status) : std::nullopt;
    }

    FileSystem& fs_;
    directory& staging_;
    path_statuses<FileSystem> paths_;
    bool may_be_backup_;
};

}  // namespace lockstep::sync
