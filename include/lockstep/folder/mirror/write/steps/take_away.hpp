// Moves removed and replaced files from the replicated directory to staging. There, an old file is deleted only if it
// is unchanged and closed. Otherwise it stays, because it holds a user's edit or a program may still write to it.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/keep.hpp>
#include <lockstep/folder/mirror/write/steps/batch.hpp>

#include <string>
#include <utility>

namespace lockstep::sync {

/// Retires the old file, now at `staged` in staging, if it is unchanged and closed. Otherwise reports it in
/// `step.outcome.displaced`, to be checked again later.
template <file_system FileSystem, class Journal>
void dispose_of_old(disk_batch<FileSystem, Journal>& batch, disk_step& step, const std::string& staged) {
    const disk_action& action = step.action;
    const auto state = check_displaced(batch.fs, *batch.staging, staged, *action.expected);
    if (state == displaced_state::gone) return;
    // A later unlink would change the ctime of a file's other names.
    const bool may_wait = batch.request.leaves_removed && action.what == disk_action::kind::remove_file &&
                          action.expected->size < batch.request.root.thin_bytes_min && action.expected->disk.links == 1;
    if (state == displaced_state::expected && may_wait) return batch.out.left_in_staging.push_back(staged);
    if (state == displaced_state::expected &&
        retire(batch.fs, batch.request.root, *batch.staging, staged, *action.expected))
        return;
    const bool keeps = state == displaced_state::maybe_open;
    sometimes(keeps                               ? probe::old_version_kept
              : state == displaced_state::written ? probe::displaced_file_still_open
                                                  : probe::edit_between_exchange_and_look);
    displaced_item item{staged, action.path, *action.expected};
    item.parent_modes = action.parent_modes;
    item.volume = batch.request.volume;
    item.volume_number = batch.request.volume_number;
    if (action.expected->unverified || action.expected->doubted) demand_read(item.expected);
    // For a file in staging, `doubted` means that it was moved there before a reboot, and so cannot be open. This file
    // was moved just now.
    item.expected.doubted = item.expected.unverified = false;
    // The writer may have a mapping, and no event reports a close in staging.
    const bool is_in_memory = with_defaults(batch.fs).mapped_writes_in(*batch.staging) == mapped_writes::unstamped;
    if (state == displaced_state::written || is_in_memory) item.expected.stamps_trusted = item.expected.suspect = false;
    if (keeps) item = keep_unchanged(batch.fs, *batch.staging, std::move(item));
    step.outcome.displaced = std::move(item);
}

namespace detail {

/// Removes a file that is already in staging.
template <file_system FileSystem, class Journal>
void remove_parked_file(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const std::string name = parked_name(step.action.entry);
    if (!step.action.expected) return step.retry();
    auto taken = batch.fs.rename(*batch.staging, name, *batch.staging, step.staged.name, to_staged_name);
    if (!taken && taken.error() != errc::not_found) return step.fail(taken.error());
    batch.staging_touched = true;
    if (taken) dispose_of_old(batch, step, step.staged.name);
}

}  // namespace detail

/// Removes a file or link.
template <file_system FileSystem, class Journal>
void remove_file(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const disk_action& action = step.action;
    if (action.path.empty()) return detail::remove_parked_file(batch, step);
    const split_path at(action.path);
    auto parent = batch.rights.open(at.parent);
    if (!parent) return step.fail(parent.error());
    if (!action.expected || !is_as_expected(batch.fs, **parent, at.name, action)) return step.retry();
    auto taken = batch.rights.writable(at.parent, **parent, [&] {
        return batch.fs.rename(**parent, at.name, *batch.staging, step.staged.name, to_staged_name);
    });
    if (!taken) return step.fail(taken.error());
    batch.touched.insert(at.parent);
    batch.staging_touched = true;
    dispose_of_old(batch, step, step.staged.name);
}

}  // namespace lockstep::sync
