// Builds a new file, link or directory in staging, and fsyncs it unless the batch syncs the whole volume. Also sets the
// attributes that are not replicated, such as the owner (local_attributes.hpp).
#pragma once

#include <lockstep/folder/mirror/local/local_attributes.hpp>
#include <lockstep/folder/mirror/local/sparse.hpp>
#include <lockstep/folder/mirror/write/steps/batch.hpp>
#include <lockstep/folder/mirror/write/steps/metadata.hpp>

#include <string>

namespace lockstep::sync {

namespace detail {

/// Gives the owner full access, so that the directory can be filled. temporary_permissions sets its final mode at the
/// end of the batch. A node that sets owners needs no such access.
template <file_system FileSystem, class Journal>
result<file_status> build_directory(disk_batch<FileSystem, Journal>& batch, const disk_step& step) {
    const std::uint32_t access = batch.request.scope.has_owners() ? 0 : loosened_bits;
    LOCKSTEP_TRY(batch.fs.make_directory(*batch.staging, step.staged.name, mode_on_disk(step.action.record) | access));
    return batch.fs.status_at(*batch.staging, step.staged.name);
}

template <file_system FileSystem, class Journal>
result<file_status> build_link(disk_batch<FileSystem, Journal>& batch, const disk_step& step) {
    LOCKSTEP_TRY(batch.fs.make_symlink(*batch.staging, step.staged.name, as_text(step.action.content.view())));
    return batch.fs.status_at(*batch.staging, step.staged.name);
}

/// Writes a small file from `action.content`. A large file is already in staging as `action.built`, and only gets its
/// name, mode and mtime here.
template <file_system FileSystem, class Journal>
result<file_status> build_file(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    FileSystem& fs = batch.fs;
    const disk_action& action = step.action;
    const std::string& name = step.staged.name;
    if (!action.built.empty())
        LOCKSTEP_TRY(fs.rename(*batch.staging, action.built, *batch.staging, name, rename_mode::replace));
    auto file =
        fs.open_file(*batch.staging, name, action.built.empty() ? open_mode::create_new : open_mode::read_write, 0600);
    if (!file) return file.error();
    const auto data = write_with_holes(fs, *file, 0, action.content.view());
    if (!data) return data.error();
    if (*data < action.content.size()) LOCKSTEP_TRY(fs.resize(*file, action.content.size()));
    LOCKSTEP_TRY(fs.set_mode(*file, mode_on_disk(action.record)));
    LOCKSTEP_TRY(give_metadata(batch, step, *file));
    LOCKSTEP_TRY(fs.set_mtime(*file, action.record.mtime_ns));
    if (batch.synced_device) return fs.status(*file);
    if (auto synced = fs.sync_file(*file); !synced) {
        batch.stop(synced.error(), action.path);
        return synced.error();
    }
    return fs.status(*file);
}

/// Fsyncs the new file or directory again after a change of its attributes.
template <file_system FileSystem, class Journal>
result<> sync_staged(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    FileSystem& fs = batch.fs;
    staged_thing& staged = step.staged;
    result<> synced;
    if (staged.disk.type == file_type::directory) {
        auto opened = fs.open_directory_at(*batch.staging, staged.name);
        if (!opened) return opened.error();
        synced = fs.sync_directory(*opened);
    } else if (staged.disk.type == file_type::regular) {
        auto opened = fs.open_file(*batch.staging, staged.name, open_mode::read, 0);
        if (!opened) return opened.error();
        synced = fs.sync_file(*opened);
    }
    if (!synced) {
        batch.stop(synced.error(), step.action.path);
        return synced;
    }
    auto now = fs.status_at(*batch.staging, staged.name);
    if (!now) return now.error();
    staged.disk = *now;
    return {};
}

/// Gives a new directory or link its replicated metadata. On an error, fails the step.
template <file_system FileSystem, class Journal>
void finish_unopened(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const auto given = give_metadata(batch, step);
    if (!given) return batch.drop_and_fail(step, given.error());
    if (!given->changed || batch.synced_device) return;
    if (auto synced = sync_staged(batch, step); !synced) batch.drop_and_fail(step, synced.error());
}

/// Local attributes may have replaced the replicated ones.
template <file_system FileSystem, class Journal>
result<> finish_changed(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    LOCKSTEP_TRY(give_metadata(batch, step));
    return sync_staged(batch, step);
}

}  // namespace detail

/// Builds the file or directory of a `make_directory` or `write` step, as `step.staged.name`.
template <file_system FileSystem, class Journal>
void build_in_staging(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    const disk_action& action = step.action;
    if (action.what == disk_action::kind::make_directory) {
        auto made = detail::build_directory(batch, step);
        if (!made) return step.fail(made.error());
        step.staged.disk = *made;
        return detail::finish_unopened(batch, step);
    }
    auto built = action.record.type == folder::entry_type::symlink ? detail::build_link(batch, step)
                                                                   : detail::build_file(batch, step);
    // Remove a half-built file at once: on a full disk, the next attempt needs its space.
    if (!built) {
        sometimes(probe::no_room_in_staging, built.error() == errc::no_space);
        return batch.drop_and_fail(step, built.error());
    }
    step.staged.disk = *built;
    if (action.built.empty() && sha256(action.content.view()) != action.record.hash)
        batch.drop_and_fail(step, make_error_code(errc::corrupt));
    else if (built->type == file_type::symlink) detail::finish_unopened(batch, step);
}

/// Gives the new file the attributes of the file that it replaces, or those that it inherits from its directory. On an
/// error, fails the step and returns false. Call this before is_as_expected(), so that the latter detects a chown or
/// similar change made after the attributes were copied.
template <file_system FileSystem, class Journal>
bool give_attributes_to_staged(disk_batch<FileSystem, Journal>& batch, disk_step& step,
                               typename FileSystem::directory& parent, const std::string& name) {
    const bool was_carried =
        !step.action.expected &&
        (batch.carried.give(*batch.root, step.action.record, *batch.staging, step.staged.name) ||
         give_attributes_of_original(batch.fs, parent, step.action.original, *batch.staging, step.staged.name));
    if (!was_carried && !step.action.expected && step.wanted.owner && step.wanted.acls)
        return true;  // it inherits nothing
    // New small files begin with equal attributes, so the first one in a directory answers for the others.
    const bool is_plain = !was_carried && !step.action.expected && step.action.built.empty() && !step.wanted.owner &&
                          !step.wanted.acls && step.staged.disk.type == file_type::regular;
    const split_path at(step.action.path);
    if (is_plain && batch.plain_parent == at.parent) return true;
    const auto given =
        was_carried ? attributes_given{.changed = true}
                    : give_attributes(batch.fs, parent, name, step.action.expected, *batch.staging, step.staged.name);
    const auto synced = given && given->changed ? detail::finish_changed(batch, step) : result<>();
    if (!given || !synced) {
        batch.drop_and_fail(step, given ? synced.error() : given.error());
        return false;
    }
    if (is_plain && !given->changed) batch.plain_parent = at.parent;
    step.outcome.rights_dropped = given->rights_dropped;
    return true;
}

}  // namespace lockstep::sync
