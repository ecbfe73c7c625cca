// Moves an entry to its new path, or parks it in staging while others need its name.
#pragma once

#include <lockstep/sync/steps/confirm.hpp>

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

/// Renames in two steps, through staging. After a crash in between, recovery finds the entry in staging as if it was
/// parked.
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

/// Sets the outcome of a move. A rename changes only the ctime. Any other difference from the record is an edit, which
/// the next scan finds.
template <file_system FileSystem, class Journal>
void finish_moved(disk_batch<FileSystem, Journal>& batch, disk_step& step, typename FileSystem::directory& where,
                  const std::string& name, const file_status& before) {
    const local_record& expected = *step.action.expected;
    auto now = batch.fs.status_at(where, name);
    const bool unchanged = same_thing(before, expected.disk) && now && same_thing_but_ctime(*now, before) &&
                           batch.rights.mode_of(step.action.path, *now) == expected.disk.mode;
    step.done(unchanged ? *now : expected.disk);
    step.outcome.record.disk.mode = expected.disk.mode;  // without the rights that this batch gives the owner
    step.outcome.record.stamps_trusted = expected.stamps_trusted && unchanged;
    if (!unchanged) step.outcome.scan_again = true;
}

/// Handles the case that another file was parked, because a user moved it over the entry a moment before. Nobody looks
/// for a user's edit in staging. So the file returns to its path, or to the top level if the path is taken. A scan
/// finds it there.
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

/// Moves an entry from its path, or from staging if it is parked.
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
    auto target = rights.open(to.parent);
    if (!source) return step.lost(source.error());
    if (!target) return step.fail(target.error());
    auto before = fs.status_at(**source, from.name);
    if (!before) return step.lost(before.error());
    if (!action.expected || !same_inode(*before, action.expected->disk)) return step.lost({});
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

/// Moves an entry into staging.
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
