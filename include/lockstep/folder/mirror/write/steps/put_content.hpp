// Moves a new file or link from staging to its path. If it replaces an old file, the two exchange names atomically. So
// readers never find the path missing, and the old file can be checked in staging for a user's last-moment edit.
#pragma once

#include <lockstep/folder/mirror/local/placement_watch.hpp>
#include <lockstep/folder/mirror/write/steps/build.hpp>
#include <lockstep/folder/mirror/write/steps/take_away.hpp>

#include <string>

namespace lockstep::sync {

namespace detail {

/// Exchanges the names of the new file and the old one. On file systems that cannot do this, the old file is moved to
/// staging first. After a crash in between, recovery moves it back.
template <file_system FileSystem, class Journal>
result<> exchange(disk_batch<FileSystem, Journal>& batch, disk_step& step, typename FileSystem::directory& parent,
                  const std::string& name) {
    FileSystem& fs = batch.fs;
    auto& staging = *batch.staging;
    const std::string& staged = step.staged.name;
    // Linux reports the move of the first name first. In the other order, watchers would last hear that `name` is gone.
    const auto exchanged = fs.rename(parent, name, staging, staged, rename_mode::exchange);
    const bool cannot =
        !exchanged && (exchanged.error() == errc::unsupported || exchanged.error() == errc::invalid_argument);
    if (!cannot) return exchanged;
    const std::string old = replaced_name(staged);
    LOCKSTEP_TRY(fs.rename(parent, name, staging, old, to_staged_name));
    batch.staging_touched = true;
    sometimes(probe::replaced_in_steps);
    const auto placed = fs.rename(staging, staged, parent, name, rename_mode::no_replace);
    if (!placed) {
        const auto back = fs.rename(staging, old, parent, name, rename_mode::no_replace);
        if (back) return placed;
        // The old file cannot return either. That is expected if a user took the name or removed the directory. Any
        // other error stops the node.
        const bool by_user = back.error() == errc::already_exists || back.error() == errc::not_found;
        if (!by_user) {
            batch.stop(back.error(), step.action.path);
            return back;
        }
        // The old file keeps its name. Under `staged`, it would tell recovery that the new one has arrived.
        batch.discard(staged);
        step.staged.is_old_left = true;
        return placed;
    }
    if (auto kept = fs.rename(staging, old, staging, staged, to_staged_name); !kept) {
        batch.stop(kept.error(), "staging directory");
        return kept;
    }
    return placed;
}

/// Sets the local record of the new file. If a user has already changed the file, the record gets the stat result from
/// staging, so that the next scan sees the difference.
template <file_system FileSystem, class Journal>
void finish_in_place(disk_batch<FileSystem, Journal>& batch, disk_step& step, typename FileSystem::directory& parent,
                     const std::string& name) {
    auto now = batch.fs.status_at(parent, name);
    if (now && same_state_but_ctime(*now, step.staged.disk)) {
        step.done(*now);
    } else {
        step.done(step.staged.disk);
        step.outcome.scan_again = true;
    }
    // A user's write within the same clock tick as ours might not change the timestamps. So the file is hashed again
    // after that tick.
    step.outcome.record.stamps_trusted = false;
}

}  // namespace detail

template <file_system FileSystem, class Journal>
void put_content(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const disk_action& action = step.action;
    const split_path at(action.path);
    auto parent = batch.open_target(at.parent, action.parent);
    if (!parent) return batch.drop_and_fail(step, parent.error());
    if (!give_attributes_to_staged(batch, step, **parent, at.name)) return;
    const auto is_unwritten = watch_placement(batch.fs, *batch.staging, step.staged.name, step.staged.disk);
    if (!is_as_expected(batch.fs, **parent, at.name, action)) {
        sometimes(probe::edit_before_exchange);
        batch.drop(step);
        if (action.expected) return step.retry();
        return batch.fail_at(step, make_error_code(errc::already_exists), **parent, at.name);
    }
    auto renamed = batch.rights.writable(at.parent, **parent, [&] {
        if (action.expected) return detail::exchange(batch, step, **parent, at.name);
        return batch.fs.rename(*batch.staging, step.staged.name, **parent, at.name, rename_mode::no_replace);
    });
    if (batch.out.fatal) return step.fail(batch.out.fatal);
    if (step.staged.is_old_left) {
        dispose_of_old(batch, step, replaced_name(step.staged.name));
        return step.fail(renamed.error());
    }
    if (!renamed) return batch.drop_and_fail(step, renamed.error());
    batch.touched.insert(at.parent);
    batch.staging_touched = true;
    detail::finish_in_place(batch, step, **parent, at.name);
    if (!step.outcome.scan_again && is_unwritten(step.outcome.record.disk)) step.outcome.record.stamps_trusted = true;
    if (action.expected) dispose_of_old(batch, step, step.staged.name);
}

}  // namespace lockstep::sync
