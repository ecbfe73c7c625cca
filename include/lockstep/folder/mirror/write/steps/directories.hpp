// Makes and removes directories.
#pragma once

#include <lockstep/folder/mirror/local/volume_identity.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/write/steps/build.hpp>

#include <string>

namespace lockstep::sync {

/// Moves a directory from staging to its place.
template <file_system FileSystem, class Journal>
void make_directory(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const disk_action& action = step.action;
    const split_path at(action.path);
    auto parent = batch.open_target(at.parent, action.parent);
    if (!parent) return batch.drop_and_fail(step, parent.error());
    if (!give_attributes_to_staged(batch, step, **parent, at.name)) return;
    auto placed = batch.rights.writable(at.parent, **parent, [&] {
        return batch.fs.rename(*batch.staging, step.staged.name, **parent, at.name, rename_mode::no_replace);
    });
    if (!placed) {
        batch.drop(step);
        return batch.fail_at(step, placed.error(), **parent, at.name);
    }
    const std::uint32_t mode = with_special_bits(mode_on_disk(action.record), step.staged.disk.mode);
    if ((mode & 0700) != 0700) batch.rights.at_end(action.path, mode);
    batch.touched.insert(at.parent);
    batch.staging_touched = true;
    auto now = batch.fs.status_at(**parent, at.name);
    step.done(now && same_inode(*now, step.staged.disk) ? *now : step.staged.disk);
    step.outcome.record.disk.mode = mode;
}

namespace detail {

/// Removes a directory that is parked in staging. If a user has put a file into it meanwhile, moves it to the top
/// directory of the volume instead, where a scan finds it.
template <file_system FileSystem, class Journal>
void remove_parked_directory(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const std::string name = parked_name(step.action.entry);
    auto removed = batch.fs.remove_directory(*batch.staging, name);
    if (!removed && removed.error() == errc::not_empty) {
        auto back = batch.return_to_top(name);
        if (!back) return step.fail(back.error());
        step.outcome.returned = true;
        step.outcome.record = *step.action.expected;
        step.outcome.record.parked = false;
        step.outcome.record.where = {batch.request.volume_entry, *back};
    } else if (!removed && removed.error() != errc::not_found) {
        return step.fail(removed.error());
    }
    batch.staging_touched = true;
}

/// Writes `.lockstep/volume` again after clear_volume(). Without that file, the volume would look like a different one.
template <file_system FileSystem>
void restore_volume(FileSystem& fs, typename FileSystem::directory& top, const local_record& known) {
    if (known.volume != 0 && detail::subdirectory(fs, top, control_directory, /*make=*/true))
        (void)give_volume_identity(fs, top, known.volume);
}

}  // namespace detail

template <file_system FileSystem, class Journal>
void remove_directory(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    FileSystem& fs = batch.fs;
    const disk_action& action = step.action;
    if (action.path.empty()) return detail::remove_parked_directory(batch, step);
    const split_path at(action.path);
    auto parent = batch.rights.open(at.parent);
    if (!parent) return step.fail(parent.error());
    auto before = fs.status_at(**parent, at.name);
    if (!before) return step.fail(before.error());
    if (!action.expected || !same_inode(*before, action.expected->disk)) return step.retry();
    const auto remove = [&] { return fs.remove_directory(**parent, at.name); };
    auto removed = batch.rights.writable(at.parent, **parent, remove);
    // rmdir of a mount point fails with EBUSY. So a volume that gives not_empty is a Btrfs subvolume, which can be
    // removed once the node's own `.lockstep` is gone from it.
    if (!removed && removed.error() == errc::not_empty && action.path == batch.request.volume) {
        // If this batch removed files here, wait for the next batch, when the journal has these removals. Otherwise a
        // crash could leave records of files on a volume without `.lockstep/volume`, which looks like a different
        // volume.
        if (batch.staging_touched) return step.skip();
        auto top = fs.open_directory_at(**parent, at.name);
        const auto cleared = top ? clear_volume(fs, *top) : result<>(top.error());
        removed = cleared ? batch.rights.writable(at.parent, **parent, remove) : cleared;
        // The subvolume stays, for example because a user has just put a file into it.
        if (cleared && !removed) detail::restore_volume(fs, *top, *action.expected);
    }
    if (!removed) {
        sometimes(probe::directory_not_empty_yet, removed.error() == errc::not_empty);
        return step.fail(removed.error());
    }
    batch.rights.forget(action.path);
    batch.touched.insert(at.parent);
}

}  // namespace lockstep::sync
