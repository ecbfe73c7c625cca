// Completes or undoes the writes that the last run had announced in its journal, but had not recorded as done.
// Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/sync/keep.hpp>
#include <lockstep/sync/local_attributes.hpp>
#include <lockstep/sync/recovery/disk.hpp>

#include <string>
#include <utility>

namespace lockstep::sync {

template <file_system FileSystem>
class intent_recovery {
public:
    explicit intent_recovery(recovering_disk<FileSystem>& disk) : disk_(disk) {}

    /// Completes one intent. The inode that is in staging now tells three cases apart. If it is the new file, nothing
    /// had happened yet. If it is another one, the exchange happened, and this is the old file. Staging may also hold
    /// neither.
    void complete(intent_record intent) {
        const std::string volume = volume_of(records_, intent.path);
        if (is_displaced_intent(intent)) return find_displaced(std::move(intent), volume);
        if (!disk_.use_volume(volume)) return wait_for_disk(std::move(intent), volume);
        if (undo_half_replacement(intent) || undo_half_rename(intent)) return;
        auto in_staging = fs_.status_at(*disk_.staging, intent.staged);
        // The file may be there with an edit in it. The intent protects it until the next start.
        if (!in_staging && in_staging.error() != errc::not_found) return wait_for_disk(std::move(intent), volume);
        const bool nothing_happened = in_staging && !intent.removal && same_inode(*in_staging, intent.built);
        sometimes(probe::intent_never_began, nothing_happened);
        if (nothing_happened) return disk_.discard(intent.staged, in_staging->type);
        const auto at_path = disk_.status_of(intent.path);
        disk_.unsynced.insert(split_path(intent.path).parent);
        const local_record* const known = records_.find(intent.record.id);
        // If the new file is at the path, the disk holds that version, even if a later record describes the file that
        // it replaced.
        const bool replaced = known && !intent.removal && at_path && same_inode(*at_path, intent.built) &&
                              !same_inode(known->disk, intent.built);
        if (known && is_later(*known, intent.record) && !replaced) {
            // Only the displaced file still needs a check.
        } else if (!intent.removal) {
            if (at_path && same_inode(*at_path, intent.built)) {
                sometimes(probe::intent_done_unrecorded);
                if (intent.record.type == folder::entry_type::directory) place_directory(intent, *at_path);
                else place(intent, *at_path);
                // The step was done, and then a user changed the path: the scan finds that.
            } else if (in_staging) place(intent, intent.built);
        } else if (in_staging || !at_path) {
            records_.erase(intent.record.id);
        }
        if (in_staging && intent.expected) examine(std::move(intent));
    }

private:
    /// Searches all disks for a displaced file. Its path suggests the volume `likely`, but the entry or a directory
    /// above the disk may have moved since.
    void find_displaced(intent_record intent, const std::string& likely) {
        if (disk_.use_volume(likely) && keep_on(intent)) return;
        for (const auto& [volume, staging] : disk_.volumes)
            if (volume != likely && disk_.use_volume(volume) && keep_on(intent)) return;
        if (disk_.away.contains(likely)) return wait_for_disk(std::move(intent), likely);
        if (disk_.away.size() == 1) return wait_for_disk(std::move(intent), *disk_.away.begin());
        if (!disk_.away.empty()) disk_.out.state.intents.emplace(intent.staged, intent);  // for the next start
    }

    std::uint64_t number_of(const std::string& volume) const {
        const local_record* const top = records_.find(records_.resolve(volume).value_or(root_entry));
        return top ? top->volume : 0;
    }

    /// Keeps an intent whose disk is not mounted. A displaced file is checked as soon as the disk is mounted. All other
    /// intents are completed at the next start that finds the disk.
    void wait_for_disk(intent_record intent, const std::string& volume) {
        if (is_displaced_intent(intent)) {
            displaced_item item{intent.staged, intent.path, *intent.expected, false, volume};
            item.volume_number = number_of(volume);
            disk_.out.displaced.push_back(std::move(item));
        }
        const std::string name = intent.staged;
        disk_.out.state.intents.emplace(name, std::move(intent));
    }

    /// Recovers an interrupted replacement on file systems that cannot exchange names. There, the old file is moved to
    /// staging before the new one takes its place. Returns true if the old file stays the current one.
    bool undo_half_replacement(const intent_record& intent) {
        const std::string old = replaced_name(intent.staged);
        const auto replaced = fs_.status_at(*disk_.staging, old);
        if (!replaced) return false;
        const auto at_path = disk_.status_of(intent.path);
        const auto built = fs_.status_at(*disk_.staging, intent.staged);
        if (at_path && same_inode(*at_path, *replaced)) {
            (void)fs_.remove_file(*disk_.staging, old);  // the old file never left its place
            return false;
        }
        const bool is_new_one_there = at_path && same_inode(*at_path, intent.built);
        if (built && !is_new_one_there) disk_.discard(intent.staged, built->type);
        if (built && is_new_one_there) (void)fs_.remove_file(*disk_.staging, intent.staged);
        if (!at_path && put_back(old, intent.path)) {
            sometimes(probe::half_replacement_undone);
            disk_.unsynced.insert(split_path(intent.path).parent);
            return true;
        }
        (void)fs_.rename(*disk_.staging, old, *disk_.staging, intent.staged, rename_mode::no_replace);
        if (is_new_one_there) return false;
        // Either the path is inaccessible, and the committed file is written once access returns. Or a user created
        // another file there, which counts as an edit of the old one.
        if (!at_path) records_.erase(intent.record.id);
        if (intent.expected) examine(intent);
        return true;
    }
    bool put_back(const std::string& staged, const std::string& path) {
        const split_path at(path);
        auto parent = fs_.open_directory_at(*disk_.root, at.parent);
        return parent && fs_.rename(*disk_.staging, staged, *parent, at.name, rename_mode::no_replace);
    }

    /// Recovers an interrupted rename on file systems where renaming creates a hard link first. A run may end before
    /// the old name is removed. Returns true if the intent needs nothing more.
    bool undo_half_rename(const intent_record& intent) {
        const auto at_path = disk_.status_of(intent.path);
        const auto staged = fs_.status_at(*disk_.staging, intent.staged);
        const bool has_both =
            at_path && staged && staged->type != file_type::directory && same_inode(*at_path, *staged);
        if (has_both) (void)fs_.remove_file(*disk_.staging, intent.staged);
        return has_both && intent.removal;
    }

    static bool is_later(const local_record& a, const local_record& b) noexcept {
        return a.content_version > b.content_version || a.placement_version > b.placement_version;
    }

    /// The directory may have been filled since the step, and may still have the temporary mode that permitted this.
    void place_directory(intent_record intent, file_status disk) {
        const std::uint32_t mode = with_special_bits(intent.record.mode, disk.mode);
        if ((disk.mode & 0777) == (intent.built.mode & 0777) && disk.mode != mode) {
            auto opened = fs_.open_directory_at(*disk_.root, intent.path);
            // The planner sets the mode later.
            if (!opened || !fs_.set_mode(*opened, mode)) intent.record.mode = disk.mode & 0777;
        }
        // Any other mode was set by a user: the first scan finds it.
        disk.mode = with_special_bits(intent.record.mode, disk.mode);
        place(intent, disk);
    }

    void place(const intent_record& intent, const file_status& disk) {
        local_record record = intent.record;
        const bool directory_entry = record.type == folder::entry_type::directory;
        record.disk = directory_entry || same_state_but_ctime(disk, intent.built) ? disk : intent.built;
        record.stamps_trusted = false;
        disk_.put(record);
    }

    void examine(intent_record intent) {
        const auto state = check_displaced(fs_, *disk_.staging, intent.staged, *intent.expected);
        if (state == displaced_state::gone) return;
        if (state == displaced_state::expected && fs_.remove_file(*disk_.staging, intent.staged)) return;
        sometimes(probe::intent_left_an_edit);
        displaced_item item{intent.staged, intent.path, *intent.expected};
        // In the record of a displaced file, `doubted` would mean that the file is from before a reboot.
        item.expected.doubted = false;
        if (state == displaced_state::maybe_open) item = keep_unchanged(fs_, *disk_.staging, std::move(item));
        remember(std::move(item));
    }

    /// Keeps a file that an earlier run displaced. If its status is unchanged, its check can wait. Returns false if
    /// the file is not in the selected staging directory.
    bool keep_on(const intent_record& intent) {
        const auto now = fs_.status_at(*disk_.staging, intent.staged);
        if (!now && now.error() == errc::not_found) return false;
        displaced_item item{intent.staged, intent.path, *intent.expected};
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
    FileSystem& fs_ = disk_.fs;
    local_tree& records_ = disk_.out.state.synced;
};

}  // namespace lockstep::sync
