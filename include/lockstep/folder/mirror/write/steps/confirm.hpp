// Fsyncs a user's change that led to no command, such as a save of the same bytes, before its local record is written to
// the journal. Otherwise a power failure could bring an older state back, which would look like a new edit.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/local/volume_identity.hpp>
#include <lockstep/folder/mirror/write/steps/batch.hpp>

#include <algorithm>
#include <string>

namespace lockstep::sync {

/// Fsyncs the file `name`; does nothing for directories, links and files that were synced beforehand. On an error, or
/// if the file's inode differs from `known`, ends the step and returns false.
template <file_system FileSystem, class Journal>
bool sync_content(disk_batch<FileSystem, Journal>& batch, disk_step& step, typename FileSystem::directory& parent,
                  const std::string& name, const file_status& known) {
    if (step.action.record.type != folder::entry_type::file || is_local_version(step.action.record)) return true;
    if (step.action.is_synced) return true;
    auto file = batch.fs.open_file(parent, name, open_mode::read, 0);
    const auto now = file ? batch.fs.status(*file) : result<file_status>(file.error());
    if (!now) {
        step.fail(now.error());
        return false;
    }
    if (!same_inode(*now, known)) {
        step.retry();
        return false;
    }
    if (auto synced = sync_users_file(batch.fs, *file); !synced) {
        batch.stop(synced.error(), step.action.path);
        step.fail(synced.error());
        return false;
    }
    if (batch.synced_device == now->device) batch.has_flushed_device = true;
    return true;
}

namespace detail {

/// Gives a newly mounted volume a number (volume_identity.hpp), to tell it from others that are mounted here later. A
/// read-only or full volume gets no number, and is recognised only by the inode of its top directory.
template <file_system FileSystem, class Journal>
void identify_volume(disk_batch<FileSystem, Journal>& batch, disk_step& step, typename FileSystem::directory& parent,
                     const std::string& name) {
    auto top = batch.fs.open_directory_at(parent, name);
    const auto number = top ? give_volume_identity(batch.fs, *top, std::max<std::uint64_t>(1, batch.request.nonce))
                            : result<std::uint64_t>(top.error());
    step.outcome.record.volume = number ? *number : 0;
    step.outcome.record.subvolume = top && with_defaults(batch.fs).is_subvolume(*top);
}

}  // namespace detail

/// Makes a user's edit durable. The file may have left its path: a user moved it, or an earlier step moved its
/// directory. The step is then retried after a scan has found the file.
template <file_system FileSystem, class Journal>
void confirm(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const disk_action& action = step.action;
    if (!action.sync_content) return step.done(action.record.disk);
    const split_path at(action.path);
    auto parent = batch.rights.open(at.parent);
    if (!parent) return step.fail(parent.error());
    auto now = with_defaults(batch.fs).status_at(**parent, at.name,
                                                 action.record.stamps_trusted ? &action.record.disk : nullptr);
    if (!now) return step.fail(now.error());
    if (!same_inode(*now, action.record.disk)) return step.retry();
    // A file that may be stored once keeps its fsync. Only that is sure to report a write that failed before the batch.
    // So does the first file: after overwrites in place, XFS flushes the device's cache only for the fsync of a file.
    const bool is_durable = batch.synced_device == now->device && batch.has_flushed_device;
    if (!is_durable || now->size >= batch.request.root.thin_bytes_min) {
        if (!sync_content(batch, step, **parent, at.name, action.record.disk)) return;
        now = batch.fs.status_at(**parent, at.name);
    }
    step.done(action.record.disk);
    if (!now || !same_thing(*now, action.record.disk)) {
        // A user has changed the file again. The local record may still go to the journal, since the durable content is
        // at least as new as the committed one. But its stat result is out of date, so a scan must read the file.
        demand_read(step.outcome.record);
        step.outcome.scan_again = true;
    } else if (now->mount == mount_point::yes && now->type == file_type::directory) {
        detail::identify_volume(batch, step, **parent, at.name);
    }
}

}  // namespace lockstep::sync
