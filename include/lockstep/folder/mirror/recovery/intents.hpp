// Completes or undoes the writes that were interrupted when the last run ended. Each has an intent: a journal record
// that announced the write. Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/local/keep.hpp>
#include <lockstep/folder/mirror/local/local_attributes.hpp>
#include <lockstep/folder/mirror/local/time_grain.hpp>
#include <lockstep/folder/mirror/recovery/entry_finder.hpp>

#include <string>
#include <utility>

namespace lockstep::sync {

template <file_system FileSystem>
class intent_recovery {
public:
    intent_recovery(recovering_disk<FileSystem>& disk, detail::entry_finder<FileSystem>& finder)
        : disk_(disk), finder_(finder) {}

    void complete(intent_record intent) {
        const std::string volume = disk_.volume_with(intent);
        if (is_displaced_intent(intent)) return find_displaced(std::move(intent), volume);
        if (!disk_.use_volume(volume)) return wait_for_disk(std::move(intent), volume);
        const std::string announced = intent.path;
        if (auto path = finder_.path_of(intent.record.where); path && !intent.path.empty()) intent.path = *path;
        if (undo_half_replacement(intent) || undo_half_rename(intent)) return;
        const auto in_staging = disk_.status_in_staging(intent.staged);
        const auto at_path = disk_.status_of(intent.path);
        const progress found = progress_of(intent, in_staging, at_path);
        sometimes(probe::intent_never_began, found == progress::not_begun);
        switch (found) {
            case progress::unknown: return wait_for_disk(std::move(intent), volume);
            case progress::not_begun: return (void)disk_.discard(intent.staged, in_staging->type);
            case progress::built: find_built(intent, at_path, /*has_exchanged=*/in_staging.has_value()); break;
            case progress::removed:
                sometimes(probe::copied_move_unrecorded, !disk_.staging_volume.empty());
                records_.erase(intent.record.id);
                break;
            case progress::overtaken:
            case progress::not_removed: break;
        }
        disk_.unsynced.insert(split_path(intent.path).parent);
        intent.path = announced;
        if (in_staging && intent.expected) examine(intent);  // the old file may hold a user's edit
    }

private:
    /// How far the step of an intent has come. The first row that fits applies.
    ///
    /// | case        | step    | at the name in staging | the entry                      | recovery                     |
    /// |-------------|---------|------------------------|--------------------------------|------------------------------|
    /// | unknown     | any     | the stat fails         |                                | keeps the intent             |
    /// | not_begun   | write   | the new file           |                                | deletes the new file         |
    /// | overtaken   | any     |                        | has a later record             | keeps that record            |
    /// | overtaken   | write   |                        | has the new file's record      | keeps that record            |
    /// | built       | write   | the old file, or none  |                                | looks for the new file       |
    /// | removed     | removal | the old file           | has a record                   | erases the record            |
    /// | removed     | removal | none                   | has a record, and has left     | erases the record            |
    /// | not_removed | removal |                        | is in place, or has no record  | changes nothing              |
    enum class progress { unknown, not_begun, overtaken, built, removed, not_removed };

    progress progress_of(const intent_record& intent, const result<file_status>& in_staging,
                         const std::optional<file_status>& at_path) {
        if (!in_staging && in_staging.error() != errc::not_found) return progress::unknown;
        const auto is_built = [&](const file_status& disk) {
            return !intent.removal && same_inode(disk, intent.built);
        };
        if (in_staging && is_built(*in_staging)) return progress::not_begun;
        const known_record known = records_.find(intent.record.id);
        // A later record of another inode does not count if the new file is at the path: the disk has that version.
        const bool is_outdated = known && at_path && is_built(*at_path) && !is_built(known->disk);
        if (known && is_later(*known, intent.record) && !is_outdated) return progress::overtaken;
        const bool is_recorded =
            known && is_built(known->disk) && known->content_version == intent.record.content_version;
        if (!intent.removal) return is_recorded ? progress::overtaken : progress::built;
        return known && (in_staging || finder_.has_left(*known)) ? progress::removed : progress::not_removed;
    }

    /// Records the new file or directory, if it has reached its path. A scan finds what a user has done to it since.
    void find_built(const intent_record& intent, const std::optional<file_status>& at_path, bool has_exchanged) {
        const bool is_there = at_path && same_inode(*at_path, intent.built);
        const auto found = is_there ? detail::sighting{intent.path, *at_path} : find_moved(intent);
        const bool was_taken = is_taken(disk_.out.state, intent) && !disk_.out.state.rebooted;
        sometimes(probe::intent_done_unrecorded, is_there);
        if (found && intent.record.type == folder::entry_type::directory) place_directory(intent, *found);
        else if (is_there) place(intent, *at_path);
        else if (found || has_exchanged) place(intent, intent.built);
        else if (was_taken) place_unseen(intent);
    }

    /// A directory that the node may not open cannot be synced, so a power failure may yet take the new name. Without a
    /// version, the missing file cannot remove the committed one.
    void place_unseen(intent_record intent) {
        const bool is_denied = disk_.open(split_path(intent.path).parent).error() == errc::permission_denied;
        if (is_denied && intent.record.type != folder::entry_type::directory) intent.record.content_version = {};
        place(intent, intent.built);
    }

    /// Finds a new file or directory that a user has moved away from its path.
    std::optional<detail::sighting> find_moved(const intent_record& intent) {
        const file_status& built = intent.built;
        auto found = finder_.search(built, intent.path);
        if (!found || detail::entry_finder<FileSystem>::is_in_staging(found->path)) return std::nullopt;
        // A failed step deletes its file. A user's new one may get that inode number, and within a second its birth time.
        const bool differs = found->disk.size != built.size || found->disk.mtime_ns != built.mtime_ns;
        if (differs && built.type == file_type::regular && may_be_coarse(built.birth_ns)) return std::nullopt;
        return found;
    }

    /// Searches the staging directories of all volumes for the old file of `intent`. Its path suggests the volume
    /// `likely`, but the entry, or an ancestor of the mount point, may have moved since.
    void find_displaced(intent_record intent, const std::string& likely) {
        if (disk_.use_volume(likely) && resume_displaced(intent)) return;
        for (const auto& [volume, staging] : disk_.volumes)
            if (volume != likely && disk_.use_volume(volume) && resume_displaced(intent)) return;
        if (disk_.away.contains(likely)) return wait_for_disk(std::move(intent), likely);
        if (disk_.away.size() == 1) return wait_for_disk(std::move(intent), *disk_.away.begin());
        if (!disk_.away.empty()) disk_.out.state.intents.emplace(intent.staged, intent);  // for the next start
    }

    std::uint64_t number_of(const std::string& volume) const {
        const known_record top = records_.find_path(volume);
        return top ? top->volume : 0;
    }

    /// Keeps an intent whose volume is not accessible. If the intent only protects an old file in staging, that file is
    /// checked as soon as the volume is back. Other intents are completed at the next start that finds the volume.
    void wait_for_disk(intent_record intent, const std::string& volume) {
        if (is_displaced_intent(intent)) {
            displaced_item item{
                .staged = intent.staged, .path = intent.path, .expected = *intent.expected, .volume = volume};
            item.volume_number = number_of(volume);
            item.parent_modes = intent.parent_modes;
            disk_.out.displaced.push_back(std::move(item));
        }
        const std::string name = intent.staged;
        disk_.out.state.intents.emplace(name, std::move(intent));
    }

    /// Recovers an interrupted replacement on file systems without RENAME_EXCHANGE. There, the old file is moved to
    /// staging before the new one takes its place. Returns true if the replacement was abandoned, which ends the
    /// intent.
    bool undo_half_replacement(const intent_record& intent) {
        const std::string old = replaced_name(intent.staged);
        const auto replaced = disk_.status_in_staging(old);
        if (!replaced) return false;
        const auto at_path = disk_.status_of(intent.path);
        const auto built = disk_.status_in_staging(intent.staged);
        if (at_path && same_inode(*at_path, *replaced)) {
            (void)fs_.remove_file(*disk_.staging, old);  // the old file never left its place
            return false;
        }
        const bool was_placed = (at_path && same_inode(*at_path, intent.built)) || find_moved(intent);
        if (built && !was_placed) disk_.discard(intent.staged, built->type);
        if (built && was_placed) (void)fs_.remove_file(*disk_.staging, intent.staged);
        if (!was_placed && !at_path && put_back(old, intent.path)) {
            sometimes(probe::half_replacement_undone);
            disk_.unsynced.insert(split_path(intent.path).parent);
            return true;
        }
        if (was_placed) {
            (void)fs_.rename(*disk_.staging, old, *disk_.staging, intent.staged, rename_mode::no_replace);
            return false;
        }
        // The old file could not return to its path. If the path is inaccessible, erase the local record, so that the
        // committed file is written later. If a user created a file there, the record stays, and a scan finds an edit.
        if (!at_path) records_.erase(intent.record.id);
        // Until the journal is written, only the name `old` tells the next start that the step was not taken.
        if (intent.expected) remember(item_of(intent, old));
        return true;
    }
    bool put_back(const std::string& staged, const std::string& path) {
        const split_path at(path);
        auto parent = disk_.open(at.parent);
        return parent && fs_.rename(*disk_.staging, staged, *parent, at.name, rename_mode::no_replace);
    }

    /// Recovers an interrupted rename on file systems where it takes a link and an unlink. If the file has both names,
    /// removes the name in staging. Returns true if that undid a removal, which ends the intent.
    bool undo_half_rename(const intent_record& intent) {
        const auto at_path = disk_.status_of(intent.path);
        const auto staged = disk_.status_in_staging(intent.staged);
        const bool has_both =
            at_path && staged && staged->type != file_type::directory && same_inode(*at_path, *staged);
        if (has_both) (void)fs_.remove_file(*disk_.staging, intent.staged);
        return has_both && intent.removal;
    }

    static bool is_later(const local_record& a, const local_record& b) noexcept {
        return a.content_version > b.content_version || a.placement_version > b.placement_version;
    }

    /// Updates the local tree for a directory that the last run created. The directory was built with full access for
    /// its owner. If it still has that temporary mode, sets the committed mode.
    void place_directory(intent_record intent, const detail::sighting& found) {
        file_status disk = found.disk;
        const std::uint32_t mode = with_special_bits(mode_on_disk(intent.record), disk.mode);
        if ((disk.mode & ~set_id_bits) == (intent.built.mode & ~set_id_bits) && disk.mode != mode) {
            disk_.unsynced.insert(found.path);
            auto opened = disk_.open(found.path);
            // On failure, put the actual mode in the local record, so that a later batch tries again.
            if (!opened || !fs_.set_mode(*opened, mode)) {
                intent.record.users_mode = folder::users_mode_of(intent.record);
                intent.record.mode = disk.mode & ~set_id_bits;
            }
        }
        // Store the expected mode. If a user has set a different one, the first scan then sees the difference.
        disk.mode = with_special_bits(mode_on_disk(intent.record), disk.mode);
        place(intent, disk);
    }

    void place(const intent_record& intent, const file_status& disk) {
        local_record record = intent.record;
        const bool directory_entry = record.type == folder::entry_type::directory;
        record.disk = directory_entry || same_state_but_ctime(disk, intent.built) ? disk : intent.built;
        record.stamps_trusted = false;
        disk_.put(record);
    }

    displaced_item item_of(const intent_record& intent, const std::string& staged) const {
        displaced_item item{staged, intent.path, *intent.expected};
        item.parent_modes = intent.parent_modes;
        // In staging, `doubted` means that a reboot has closed the file, and may have torn it. The intent's flag may be
        // older than the move to staging.
        item.expected.doubted = disk_.out.state.rebooted;
        return item;
    }

    void examine(const intent_record& intent) {
        const auto state = check_displaced(fs_, *disk_.staging, intent.staged, *intent.expected);
        if (state == displaced_state::gone) return;
        if (state == displaced_state::expected &&
            retire(fs_, disk_.where, *disk_.staging, intent.staged, *intent.expected))
            return;
        sometimes(probe::intent_left_an_edit);
        displaced_item item = item_of(intent, intent.staged);
        if (state == displaced_state::maybe_open) item = keep_unchanged(fs_, *disk_.staging, std::move(item));
        remember(std::move(item));
    }

    /// Resumes tracking an old file that an earlier run left in staging. If its stat result is unchanged, the file
    /// needs no immediate check. Returns false if the file is not in the selected staging directory.
    bool resume_displaced(const intent_record& intent) {
        const auto now = disk_.status_in_staging(intent.staged);
        if (!now && now.error() == errc::not_found) return false;
        displaced_item item{intent.staged, intent.path, *intent.expected};
        item.parent_modes = intent.parent_modes;
        item.kept = item.expected.doubted || (now && same_state(*now, item.expected.disk));
        remember(std::move(item));
        return true;
    }

    void remember(displaced_item item) {
        item.volume = disk_.staging_volume;
        item.volume_number = number_of(item.volume);
        disk_.out.state.intents.emplace(item.staged, displaced_intent(item));
        disk_.out.displaced.push_back(std::move(item));
    }

    recovering_disk<FileSystem>& disk_;
    detail::entry_finder<FileSystem>& finder_;
    FileSystem& fs_ = disk_.fs;
    local_tree& records_ = disk_.out.state.synced;
};

}  // namespace lockstep::sync
