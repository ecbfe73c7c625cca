// Moves a file or directory to its new path, or "parks" it: moves it to staging to free its path, for example while two
// files swap names.
#pragma once

#include <lockstep/folder/mirror/write/steps/confirm.hpp>

#include <memory>
#include <string>

namespace lockstep::sync {

namespace detail {

/// Whether the new name is taken only because the file system treats it as equal to the old one, such as `a` and `A`.
template <file_system FileSystem>
bool is_same_name(FileSystem& fs, const split_path& from, const split_path& to, typename FileSystem::directory& parent,
                  error_code why, const file_status& moved) {
    if (why != errc::already_exists || from.parent != to.parent || !may_be_one_name(from.name, to.name)) return false;
    const auto there = fs.status_at(parent, to.name);
    return there && same_inode(*there, moved) && !lists_name(fs, parent, to.name);
}

/// Renames in two steps through staging, for `mv a A` on a file system that ignores case. After a crash in between,
/// recovery finds the file under its parked_name().
template <file_system FileSystem, class Journal>
result<> rename_by_staging(disk_batch<FileSystem, Journal>& batch, typename FileSystem::directory& parent,
                           const std::string& from, const std::string& to, const disk_action& action) {
    const std::string name = parked_name(action.entry);
    batch.staging_touched = true;
    const auto rename = [&]() -> result<> {
        LOCKSTEP_TRY(batch.fs.rename(parent, from, *batch.staging, name, rename_mode::no_replace));
        auto placed = batch.fs.rename(*batch.staging, name, parent, to, rename_mode::no_replace);
        if (!placed) (void)batch.fs.rename(*batch.staging, name, parent, from, rename_mode::no_replace);
        return placed;
    };
    if (action.record.type != folder::entry_type::directory) return rename();
    // Moving a directory to another parent changes its `..` entry, so the directory must be writable.
    auto moved = batch.rights.open(action.path);
    return moved ? batch.rights.writable(action.path, **moved, rename) : result<>(moved.error());
}

/// Sets the outcome of a move. A rename changes only the ctime, so any other difference is a user's edit. The local
/// record then keeps the old stat result, so that the next scan finds the edit.
template <file_system FileSystem, class Journal>
void finish_moved(disk_batch<FileSystem, Journal>& batch, disk_step& step, typename FileSystem::directory& where,
                  const std::string& name, const file_status& before) {
    const local_record& expected = *step.action.expected;
    auto now = batch.fs.status_at(where, name);
    const bool unchanged = same_thing(before, expected.disk) && now && same_thing_but_ctime(*now, before) &&
                           batch.rights.mode_of(step.action.path, *now) == expected.disk.mode;
    step.done(unchanged ? *now : expected.disk);
    step.outcome.record.disk.mode = expected.disk.mode;  // without the temporary permissions of this batch
    step.outcome.record.stamps_trusted = expected.stamps_trusted;
    if (unchanged) return;
    demand_read(step.outcome.record);
    step.outcome.scan_again = true;
}

/// Undoes park() after it moved the wrong file: a user replaced the file between the stat and the rename. Scans do not
/// look into staging, so the user's file would be lost there. It returns to its path, or to the top directory of the
/// volume if the path is taken.
template <file_system FileSystem, class Journal>
void put_back(disk_batch<FileSystem, Journal>& batch, disk_step& step, const std::string& parked,
              typename FileSystem::directory& source, const std::string& name) {
    auto back = batch.rights.writable(split_path(step.action.path).parent, source, [&] {
        return batch.fs.rename(*batch.staging, parked, source, name, rename_mode::no_replace);
    });
    if (!back) {
        const auto top = batch.return_to_top(parked);
        if (!top) return step.fail(top.error());
    }
    step.lost({});
}

}  // namespace detail

/// Moves a file or directory to `action.to_path`. An empty `action.path` means that it is parked in staging.
template <file_system FileSystem, class Journal>
void move_entry(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    using directory = typename FileSystem::directory;
    FileSystem& fs = batch.fs;
    auto& rights = batch.rights;
    const disk_action& action = step.action;
    const split_path to(action.to_path);
    const bool parked = action.path.empty();
    const split_path from(parked ? parked_name(action.entry) : action.path);
    auto source = parked ? result<std::shared_ptr<directory>>(batch.staging) : rights.open(from.parent);
    auto target = batch.open_target(to.parent, action.parent);
    if (!source) return step.lost(source.error());
    if (!target) return step.fail(target.error());
    auto before = fs.status_at(**source, from.name);
    if (!before) return step.lost(before.error());
    if (!action.expected || !same_inode(*before, action.expected->disk)) return step.lost({});
    if (action.lets_in && shows_write(*before, action.expected->disk)) return step.lost({});
    if (action.sync_content && !sync_content(batch, step, **source, from.name, *before)) return;
    auto moved = rights.writable(to.parent, **target, [&] {
        auto attempt = [&] { return fs.rename(**source, from.name, **target, to.name, rename_mode::no_replace); };
        return parked ? attempt() : rights.writable(from.parent, **source, attempt);
    });
    if (!moved && detail::is_same_name(fs, from, to, **target, moved.error(), *before))
        moved = rights.writable(to.parent, **target,
                                [&] { return detail::rename_by_staging(batch, **target, from.name, to.name, action); });
    if (!moved) return batch.fail_at(step, moved.error(), **target, to.name);
    if (parked) batch.staging_touched = true;
    else batch.touched.insert(from.parent);
    batch.touched.insert(to.parent);
    detail::finish_moved(batch, step, **target, to.name, *before);
}

/// Moves a file or directory to staging, to free its path until a later step moves or removes it.
template <file_system FileSystem, class Journal>
void park(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    FileSystem& fs = batch.fs;
    const disk_action& action = step.action;
    const split_path from(action.path);
    auto source = batch.rights.open(from.parent);
    if (!source) return step.lost(source.error());
    auto before = fs.status_at(**source, from.name);
    if (!before) return step.lost(before.error());
    if (!action.expected || !same_inode(*before, action.expected->disk)) return step.lost({});
    if (action.sync_content && !sync_content(batch, step, **source, from.name, *before)) return;
    sometimes(probe::entry_parked);
    const std::string name = parked_name(action.entry);
    auto moved = batch.rights.writable(from.parent, **source, [&] {
        return fs.rename(**source, from.name, *batch.staging, name, rename_mode::no_replace);
    });
    if (!moved) return step.fail(moved.error());
    batch.touched.insert(from.parent);
    batch.staging_touched = true;
    const auto parked = fs.status_at(*batch.staging, name);
    if (parked && !same_inode(*parked, *before)) return detail::put_back(batch, step, name, **source, from.name);
    detail::finish_moved(batch, step, *batch.staging, name, *before);
}

}  // namespace lockstep::sync
