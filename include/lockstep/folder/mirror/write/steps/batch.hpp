// State that the steps of one batch of disk writes share, and how each step reports its result. materialiser.hpp runs
// the steps in order. The other headers in this directory each contain one kind of step.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>
#include <lockstep/folder/mirror/write/carried_attributes.hpp>
#include <lockstep/folder/mirror/write/metadata_writer.hpp>
#include <lockstep/folder/mirror/write/temporary_permissions.hpp>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sync {

/// A file or directory in staging: one that a step builds, or takes out of the replicated directory.
struct staged_thing {
    std::string name;          ///< name in staging; empty if the step uses none
    file_status disk;          ///< stat result of the new file or directory
    bool intended = false;     ///< the journal has an intent for `name`
    bool is_old_left = false;  ///< a replacement has failed halfway, and the old file is at replaced_name()
};

/// One step of a batch and its result. Lifetime: `action` and `outcome` must outlive this object.
struct disk_step {
    disk_action& action;
    disk_outcome& outcome;
    staged_thing staged{};
    std::optional<file_status> placed{};  ///< after success: the file status for the new local record
    file_metadata wanted{};               ///< the metadata that the step sets, in this machine's numbers

    bool is_done() const noexcept { return outcome.what == disk_outcome::status::done; }

    void done(const file_status& disk) {
        outcome.record = action.record;
        outcome.record.disk = disk;
        // No step judges a chgrp or setfacl that a user has made meanwhile, so the next scan must find it.
        if (action.expected && same_inode(action.expected->disk, disk))
            outcome.record.disk.accounts = action.expected->disk.accounts;
        else if (same_inode(staged.disk, disk)) outcome.record.disk.accounts = staged.disk.accounts;
        placed = outcome.record.disk;
    }
    /// Ends the step because the disk differs from the local tree. The path is scanned, and new steps are computed.
    void retry() { outcome.what = disk_outcome::status::retry; }
    /// Ends the step without trying it, because an earlier step must finish first.
    void skip() {
        sometimes(probe::step_held_after_failed_one);
        outcome.what = disk_outcome::status::not_tried;
    }
    /// Ends the step with an error. If the error shows that the disk differs from the local tree, acts like retry().
    void fail(error_code why) {
        outcome.error = why;
        const bool surprise = is_missing_path(why) || why == errc::already_exists || why == errc::is_a_directory ||
                              why == errc::not_empty;
        outcome.what = surprise ? disk_outcome::status::retry : disk_outcome::status::failed;
    }
    /// Ends a move whose source was not found. `why` is the error of the lookup, or empty if a different file is there.
    void lost(error_code why) {
        sometimes(probe::moved_thing_not_in_its_place);
        if (why && !is_missing_path(why)) return fail(why);
        outcome.lost = true;
        retry();
    }
};

template <file_system FileSystem, class Journal>
struct disk_batch {
    using directory = typename FileSystem::directory;

    FileSystem& fs;
    const disk_request& request;
    disk_result& out;
    temporary_permissions<FileSystem, Journal> rights;
    carried_attributes<FileSystem> carried{fs};
    detail::metadata_writer<FileSystem> metadata{fs, request.scope};
    std::shared_ptr<directory> root{};
    std::shared_ptr<directory> staging{};
    std::set<std::string> touched{};  ///< directories to fsync before local records go to the journal
    bool staging_touched = false;     ///< the staging directory needs an fsync too
    /// Set if one sync of this device, between building and the first step, replaces the fsyncs of single files.
    std::optional<std::uint64_t> synced_device{};
    bool has_flushed_device = false;  ///< a file on `synced_device` was fsynced since
    /// The directory in which the last new small file has inherited no attributes.
    std::optional<std::string> plain_parent{};
    std::set<std::string> listed{};  ///< directories that is_listed() has found

    /// Opens the directory into which a step puts a file. Where case is ignored, the path of a removed directory `d`
    /// may lead into `D`. That counts as not_found. So does a directory that a user has put in the place of `expected`:
    /// a file in there would look as if that user had moved it.
    result<std::shared_ptr<directory>> open_target(const std::string& path,
                                                   const std::optional<file_status>& expected) {
        auto opened = rights.open(path);
        if (opened && !is_listed(path)) return make_error_code(errc::not_found);
        if (!opened || !expected) return opened;
        const auto now = fs.status(**opened);
        if (!now) return now.error();
        // A newly mounted volume makes the step's rename fail, and is handled then.
        if (now->mount != mount_point::yes && !same_inode(*now, *expected)) return make_error_code(errc::not_found);
        return opened;
    }
    /// Whether each name in the path of an existing directory is spelled as readdir returns it.
    bool is_listed(const std::string& path) {
        if (path.empty() || listed.contains(path)) return true;
        const split_path at(path);
        if (!is_listed(at.parent)) return false;
        if (with_defaults(fs).ignores_case(*root, path))
            if (auto above = rights.open(at.parent); above && !lists_name(fs, **above, at.name)) return false;
        listed.insert(path);
        return true;
    }

    /// Call when an fsync or a journal write failed. Stops the node, since it is unknown which data is durable. Always
    /// returns false.
    bool stop(error_code why, std::string detail) {
        out.fatal = why;
        out.detail = std::move(detail);
        return false;
    }

    /// Removes what the step has built in staging.
    void drop(const disk_step& step) {
        if (step.action.what == disk_action::kind::make_directory)
            (void)fs.remove_directory(*staging, step.staged.name);
        else discard(step.staged.name);
    }
    void discard(const std::string& built) {
        const bool is_left = discard_built(fs, *staging, built);
        if (is_left) out.left_in_staging.push_back(built);
    }
    void drop_and_fail(disk_step& step, error_code why) {
        drop(step);
        step.fail(why);
    }

    /// Fails a step that could not create `name` in `parent`. Reports name_taken if the obstacle is a file with another
    /// spelling, such as `A` for `a` on a file system that ignores case.
    void fail_at(disk_step& step, error_code why, directory& parent, const std::string& name) {
        const auto there = why == errc::already_exists ? fs.status_at(parent, name) : result<file_status>(why);
        if (!there || lists_name(fs, parent, name)) return step.fail(why);
        step.outcome.taken_by = *there;
        step.fail(make_error_code(errc::name_taken));
    }

    /// Moves `parked` from staging to the top directory of the volume, where a scan finds it. Returns its new name.
    result<std::string> return_to_top(const std::string& parked) {
        auto top = fs.open_directory_at(*root, request.volume);
        if (!top) return top.error();
        touched.insert(request.volume);
        return return_to_root(fs, *staging, *top, parked);
    }
};

/// Whether the file `name` is unchanged from `action.expected`. If the action expects no file: whether the name is
/// free.
template <file_system FileSystem>
bool is_as_expected(FileSystem& fs, typename FileSystem::directory& parent, const std::string& name,
                    const disk_action& action) {
    const bool is_known = action.expected && action.expected->stamps_trusted;
    auto now = with_defaults(fs).status_at(parent, name, is_known ? &action.expected->disk : nullptr);
    if (!now) return now.error() == errc::not_found && !action.expected;
    // A local version goes aside with whatever a program has written since.
    if (action.expected && is_local_version(*action.expected)) return same_inode(*now, action.expected->disk);
    return action.expected && same_state(*now, action.expected->disk);
}

}  // namespace lockstep::sync
