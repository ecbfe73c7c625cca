// Sets the permissions, metadata and modification time of an existing file or directory.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/local/local_attributes.hpp>
#include <lockstep/folder/mirror/local/placement_watch.hpp>
#include <lockstep/folder/mirror/write/steps/batch.hpp>
#include <lockstep/folder/mirror/write/steps/metadata.hpp>

namespace lockstep::sync {

namespace detail {

/// With owners, change_metadata() has set the mode. A needless call could undo a chmod that a user has just made.
template <file_system FileSystem, class Journal, class Handle>
result<> set_plain_mode(disk_batch<FileSystem, Journal>& batch, typename FileSystem::directory& parent, Handle& opened,
                        std::uint32_t mode) {
    return batch.request.scope.has_owners() ? result<>() : with_defaults(batch.fs).set_mode_in(parent, opened, mode);
}

template <file_system FileSystem, class Journal>
void set_file_attributes(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    FileSystem& fs = batch.fs;
    const disk_action& action = step.action;
    const split_path at(action.path);
    auto parent = batch.rights.open(at.parent);
    if (!parent) return step.fail(parent.error());
    auto file = fs.open_file(**parent, at.name, open_mode::read, 0);
    if (!file) return step.fail(file.error());
    if (!action.expected) return step.retry();
    const auto is_unwritten = watch_placement(fs, **parent, at.name, action.expected->disk);
    auto before = fs.status(*file);
    if (!before) return step.fail(before.error());
    if (!same_state(*before, action.expected->disk)) return step.retry();
    const auto next_mode =
        change_metadata(batch, step, *file, *before, file_mode(mode_on_disk(action.record), before->mode));
    if (!next_mode) return;
    const std::uint32_t mode = *next_mode;
    if (auto set = set_plain_mode(batch, **parent, *file, mode); !set) {
        undo_metadata(batch, step, *file);
        return step.fail(set.error());
    }
    // A scan would take half a step for a user's edit.
    const auto undo = [&](error_code why) {
        (void)set_plain_mode(batch, **parent, *file, before->mode);
        undo_metadata(batch, step, *file);
        if (auto synced = sync_users_file(fs, *file); !synced) batch.stop(synced.error(), action.path);
        step.fail(why);
    };
    // Set the mtime only if the committed one has changed. Replicated times are clamped to the years 1677 to 2262, so
    // setting it again could alter a file's real mtime.
    const bool is_timed = action.record.mtime_ns != action.expected->mtime_ns;
    if (auto set = is_timed ? fs.set_mtime(*file, action.record.mtime_ns) : result<>(); !set) return undo(set.error());
    // Before the fsync, since rights that were durably taken away must not return.
    auto now = fs.status(*file);
    if (!now && is_timed) (void)fs.set_mtime(*file, before->mtime_ns);
    if (!now) return undo(now.error());
    if (auto synced = sync_users_file(fs, *file); !synced) {
        batch.stop(synced.error(), action.path);
        return step.fail(synced.error());
    }
    // A user may have run chmod just after set_mode(). Put our mode in the local record, so that the next scan sees the
    // difference. If the mode did not change at all, the file system cannot store it, and the record keeps the old
    // mode. One that stores owners stores modes too.
    if (now->mode != before->mode || batch.request.scope.has_owners()) now->mode = mode;
    // A user may also have written to the file meanwhile, which makes mtime and ctime equal. Keep that mtime out of the
    // local record, so that the next scan sees it as part of the edit.
    const bool is_written = now->mtime_ns == now->ctime_ns && !keeps_mtime(*now, action.record.mtime_ns);
    if (!is_timed) now->mtime_ns = before->mtime_ns;
    else if (is_written) now->mtime_ns = action.record.mtime_ns;
    step.done(*now);
    step.outcome.rights_dropped = (before->mode & set_id_bits) != 0 && (mode & set_id_bits) == 0;
    if (needs_read(*action.expected, *before) || !is_unwritten(*now)) demand_read(step.outcome.record);
}

template <file_system FileSystem, class Journal>
void set_directory_mode(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const disk_action& action = step.action;
    auto opened = batch.rights.open(action.path);
    if (!opened) return step.fail(opened.error());
    auto now = batch.fs.status(**opened);
    if (!now) return step.fail(now.error());
    if (!action.expected || !same_inode(*now, action.expected->disk)) return step.retry();
    // Do not overwrite a user's chmod that no scan has found yet.
    if (batch.rights.mode_of(action.path, *now) != action.expected->disk.mode) return step.retry();
    const auto next_mode =
        change_metadata(batch, step, **opened, *now, directory_mode(mode_on_disk(action.record), *action.expected));
    if (!next_mode) return;
    // Later steps and fsyncs may need to open the directory. So a mode that denies its owner access is set at the end
    // of the batch.
    const std::uint32_t mode = *next_mode;
    if ((mode & 0700) == 0700) {
        const bool opens = (now->mode & 0700) != 0700;
        if (opens && !batch.rights.journal_old_mode(action.path, *now)) return step.fail(batch.rights.unrecorded());
        // A directory has inherited the default ACL of its parent.
        if (auto set = set_plain_mode(batch, **opened, **opened, mode); !set) {
            undo_metadata(batch, step, **opened);
            return step.fail(set.error());
        }
        batch.rights.forget(action.path);
        batch.touched.insert(action.path);
    } else {
        batch.rights.at_end(action.path, mode);
    }
    now->mode = mode;  // the directory's next step in this batch expects it
    step.done(*now);
}

}  // namespace detail

template <file_system FileSystem, class Journal>
void set_attributes(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    switch (step.action.record.type) {
        case folder::entry_type::symlink: return step.done(step.action.expected->disk);
        case folder::entry_type::directory: return detail::set_directory_mode(batch, step);
        default: return detail::set_file_attributes(batch, step);
    }
}

}  // namespace lockstep::sync
