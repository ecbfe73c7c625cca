// Writes committed changes to the disk. Idempotent, atomic for readers and crash-safe. Blocking: runs on a lane.
//
// A batch of steps goes through these phases:
// 1. Build the new files in staging, and make them durable: with an fsync each, or with one sync of the volume.
// 2. Write intents to the journal: records that announce the steps.
// 3. Rename files into or out of place, and check each old file for a user's edit.
// 4. Fsync the directories.
// 5. Write the new local records to the journal.
// After a crash in between, recovery.hpp uses the intents to find out what happened.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/directory_sync.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/file_system_probe.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/keep.hpp>
#include <lockstep/folder/mirror/local/volume_identity.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/write/failed_paths.hpp>
#include <lockstep/folder/mirror/write/steps/attributes.hpp>
#include <lockstep/folder/mirror/write/steps/batch_watch.hpp>
#include <lockstep/folder/mirror/write/steps/confirm.hpp>
#include <lockstep/folder/mirror/write/steps/directories.hpp>
#include <lockstep/folder/mirror/write/steps/move.hpp>
#include <lockstep/folder/mirror/write/steps/put_content.hpp>
#include <lockstep/folder/mirror/write/steps/take_away.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// `Journal` has a member  result<> append(const std::vector<byte_buffer>& records, bool sync). It may also have
/// drawing(), as storage::journal has.
template <file_system FileSystem, class Journal>
class materialiser {
public:
    using directory = typename FileSystem::directory;

    materialiser(FileSystem& fs, Journal& journal, disk_request request)
        : fs_(fs), journal_(journal), request_(std::move(request)),
          batch_{fs, request_, out_, temporary_permissions<FileSystem, Journal>(fs, journal, request_.nonce)} {}
    materialiser(const materialiser&) = delete;
    materialiser& operator=(const materialiser&) = delete;

    disk_result run() {
        out_.outcomes.resize(request_.actions.size());
        for (std::size_t i = 0; i < request_.actions.size(); ++i)
            steps_.push_back({request_.actions[i], out_.outcomes[i]});
        if (!open_directories()) return std::move(out_);
        choose_volume_sync();
        for (std::size_t i = 0; i < steps_.size(); ++i)
            if (steps_[i].is_done()) build(steps_[i], i);
        if (!sync_volume() || !write_intents()) return std::move(out_);
        detail::batch_watch<FileSystem> watch;
        if (batch_.staging) watch.begin(fs_, *batch_.staging, steps_);
        for (disk_step& step : steps_) take(step);
        note_taken();
        if (!sync_directories() || !restore_rights()) return std::move(out_);
        watch.trust_untouched(fs_);
        write_records();
        return std::move(out_);
    }

private:
    using kind = disk_action::kind;

    static constexpr const char* journal_named = "the journal in the state directory";

    /// Whether another file system was mounted over the batch's volume. A file written there would vanish with the
    /// unmount, and would look removed by a user. Call after opening the volume's staging directory. A mount after that
    /// is harmless, because a rename from staging to another file system fails.
    bool is_covered(directory& root) { return is_other_volume(fs_, root, request_.volume, request_.volume_number); }

    static bool removes(const disk_action& action) {
        return action.what == kind::remove_file || action.what == kind::remove_directory || action.what == kind::forget;
    }
    static bool builds(const disk_action& action) {
        return action.what == kind::write || action.what == kind::make_directory;
    }
    static bool syncs_file(const disk_action& action) {
        return (action.what == kind::write || (action.what == kind::confirm && action.sync_content)) &&
               action.record.type == folder::entry_type::file;
    }

    /// Opens the root and the staging directory. Returns false if nothing can be done.
    bool open_directories() {
        auto root = open_root(fs_, request_.root);
        if (!root) {
            out_.root_error = root.error();
            return false;
        }
        auto staging = open_staging(fs_, *root, request_.volume, /*make=*/true);
        const bool is_read_only = !staging && !request_.volume.empty() &&
                                  (staging.error() == errc::read_only || staging.error() == errc::permission_denied);
        if (!staging && !is_read_only) {
            // For a volume below the root, fail only these steps; a scan will show whether it was unmounted. For the
            // root's own file system, report an error of the root too.
            if (request_.volume.empty()) out_.root_error = staging.error();
            for (disk_step& step : steps_) step.fail(staging.error());
            return false;
        }
        if (is_covered(root->root)) {
            for (disk_step& step : steps_) step.fail(make_error_code(errc::not_found));
            return false;
        }
        batch_.root = std::make_shared<directory>(std::move(root->root));
        batch_.rights.set_root(batch_.root);
        if (staging) batch_.staging = std::make_shared<directory>(std::move(*staging));
        else refuse_changes(staging.error());
        if (staging && !is_usable()) refuse_changes(make_error_code(errc::unsupported));
        return true;
    }
    /// Fails all steps that change the disk. `confirm` and `forget` steps still run, so edits that users made before a
    /// volume became read-only still reach the journal.
    void refuse_changes(error_code why) {
        for (disk_step& step : steps_)
            if (!changes_nothing(step.action)) step.fail(why);
    }
    /// Whether the volume supports the operations that the steps need. Only network and other shared file systems may
    /// lack some, so only those are probed. The root's file system was probed when the node started.
    bool is_usable() {
        if (request_.volume.empty() || with_defaults(fs_).sharing(*batch_.staging).empty()) return true;
        const auto able = probe_file_system(fs_, *batch_.staging);
        return !able || refusal(*able).empty();
    }

    void choose_volume_sync() {
        const auto files = static_cast<std::size_t>(std::ranges::count_if(request_.actions, syncs_file));
        if (!batch_.staging || !with_defaults(fs_).prefers_volume_sync(*batch_.staging, files)) return;
        if (const auto staging = fs_.status(*batch_.staging)) batch_.synced_device = staging->device;
    }

    /// Makes the new files durable, and the users' edits that the batch confirms. An error need not be one of these
    /// files, so the node goes on. It builds them anew, and gives each file an fsync of its own.
    bool sync_volume() {
        if (!batch_.synced_device || with_defaults(fs_).sync_volume(*batch_.staging)) return true;
        for (disk_step& step : steps_)
            if (step.is_done()) postpone(step);
        return false;
    }

    static bool sets_rights(const disk_action& action) { return builds(action) || action.what == kind::set_attributes; }

    /// The common beginning of the names of this batch's intents.
    std::string staged_names() const { return std::string(staged_prefix) + std::to_string(request_.nonce) + "-"; }

    /// `number` is the index of the step in its batch.
    void build(disk_step& step, std::size_t number) {
        const disk_action& action = step.action;
        if (!changes_nothing(action)) step.staged.name = staged_names() + std::to_string(number);
        if (action.built.starts_with(draft_prefix)) step.staged.name += "-" + action.built;  // see discard_built()
        if (sets_rights(action)) detail::find_wanted_metadata(batch_, step);
        if (builds(action) && step.is_done()) build_in_staging(batch_, step);
    }

    /// On a full disk, the records of removals draw on the node's reserve, since removals free space. So do records
    /// without which the node would have to stop, or could not even rename a file (`is_vital`).
    result<> append(const std::vector<byte_buffer>& records, bool sync, bool is_vital) {
        const auto write = [&] { return journal_.append(records, sync); };
        if constexpr (requires { journal_.drawing(write); }) {
            const auto frees = [](const disk_step& step) { return step.is_done() && removes(step.action); };
            if (is_vital || std::ranges::any_of(steps_, frees)) return journal_.drawing(write);
        }
        return write();
    }

    bool write_intents() {
        std::vector<byte_buffer> records;
        for (const disk_step& step : steps_) {
            if (step.staged.name.empty() || !step.is_done()) continue;
            intent_record intent;
            intent.staged = step.staged.name;
            intent.path = step.action.path;
            intent.removal = removes(step.action);
            intent.in_place = !builds(step.action) && step.action.what != kind::remove_file;
            intent.built = step.staged.disk;
            intent.record = step.action.record;
            intent.record.seen = detail::announced_metadata(step);
            intent.expected = step.action.expected;
            intent.parent_modes = step.action.parent_modes;
            records.push_back(encode_record(intent));
        }
        if (out_.fatal) return false;
        if (records.empty()) return true;
        const bool takes_space =
            std::ranges::any_of(steps_, [](const disk_step& s) { return s.is_done() && builds(s.action); });
        if (auto written = append(records, /*sync=*/true, /*is_vital=*/!takes_space); !written) {
            if (written.error() != errc::no_space) return batch_.stop(written.error(), journal_named);
            give_up(written.error());
            return false;
        }
        for (disk_step& step : steps_) step.staged.intended = !step.staged.name.empty() && step.is_done();
        return true;
    }

    /// Fails all steps, and deletes the files that they built in staging. Precondition: no step has changed users'
    /// files.
    void give_up(error_code why) {
        for (disk_step& step : steps_) {
            if (!step.is_done()) continue;
            if (builds(step.action)) batch_.drop(step);
            step.fail(why);
        }
    }

    void postpone(disk_step& step) {
        if (builds(step.action)) batch_.drop(step);
        step.skip();
    }

    /// Runs a step, unless it depends on one that failed.
    void take(disk_step& step) {
        if (step.is_done() && failed_.affects(step.action)) {
            postpone(step);
        } else if (step.is_done()) {
            // If an earlier step of this batch changed the same file, expect the file status that resulted.
            const auto at = latest_.find(step.action.entry);
            if (at != latest_.end() && step.action.expected) {
                step.action.expected->disk = *at->second->placed;
                step.action.expected->seen = at->second->outcome.record.seen;
                if (!builds(step.action)) step.action.record.seen = step.action.expected->seen;
                if (!sets_rights(step.action)) step.action.record.fit = at->second->outcome.record.fit;
            }
            if (step.action.moves_by_copy) batch_.carried.save(*batch_.root, step.action);
            if (step.action.what != kind::write) batch_.plain_parent.reset();
            perform(step);
            if (step.is_done() && builds(step.action)) batch_.carried.arrived(step.action.entry);
            if (step.is_done() && step.action.sync_content) sync_users_edit(step.action);
            if (step.placed) latest_[step.action.entry] = &step;
        }
        if (!step.is_done()) failed_.add(step.action);
    }

    void perform(disk_step& step) {
        switch (step.action.what) {
            case kind::make_directory: return make_directory(batch_, step);
            case kind::write: return put_content(batch_, step);
            case kind::move: return move_entry(batch_, step);
            case kind::park: return park(batch_, step);
            case kind::set_attributes: return set_attributes(batch_, step);
            case kind::remove_file: return remove_file(batch_, step);
            case kind::remove_directory: return remove_directory(batch_, step);
            case kind::confirm: return confirm(batch_, step);
            case kind::forget: return;
        }
    }

    /// Users see the steps during the fsyncs that follow. If the process ends there, this record lets recovery tell a
    /// file that a user has removed from one that never arrived. After an error, write_records() fails too.
    void note_taken() {
        const auto has_failed = [](const disk_step& step) { return step.staged.intended && !step.is_done(); };
        if (std::ranges::all_of(request_.actions, changes_nothing) || std::ranges::any_of(steps_, has_failed)) return;
        (void)journal_.append({encode_record(taken_record{staged_names()})}, /*sync=*/false);
    }

    /// The step's record will also describe a user's edit, so the name and the mode from that edit must be durable.
    void sync_users_edit(const disk_action& action) {
        const std::string& path = action.to_path.empty() ? action.path : action.to_path;
        batch_.touched.insert(action.record.type == folder::entry_type::directory ? path : split_path(path).parent);
    }

    bool sync_directories() {
        if (batch_.staging_touched)
            if (auto synced = fs_.sync_directory(*batch_.staging); !synced)
                return batch_.stop(synced.error(), "staging directory");
        if (const error_code why = batch_.rights.unrecorded()) return batch_.stop(why, journal_named);
        auto& touched = batch_.touched;
        touched.insert(batch_.rights.touched().begin(), batch_.rights.touched().end());
        add_ancestors(touched);
        batch_.staging.reset();  // frees descriptors for the loop, in case the process is at its limit
        for (const auto& path : touched)
            if (auto synced = sync_directory_at(fs_, *batch_.root, path); !synced)
                return batch_.stop(synced.error(), path);
        return !out_.fatal;
    }

    bool restore_rights() {
        if (auto restored = batch_.rights.restore(); !restored)
            return batch_.stop(restored.error(), batch_.rights.place());
        return true;
    }

    void write_records() {
        std::vector<byte_buffer> records;
        for (const disk_step& step : steps_) {
            const disk_action& action = step.action;
            const disk_outcome& outcome = step.outcome;
            if (step.is_done()) {
                if (removes(action) && !outcome.returned) records.push_back(encode_record(erased_record{action.entry}));
                else records.push_back(encode_record(outcome.record));
            }
            if (!step.staged.intended) continue;
            // End the intent. If the old file is still in staging, replace the intent with one that protects that file.
            if (outcome.displaced) records.push_back(encode_record(displaced_intent(*outcome.displaced)));
            if (!outcome.displaced || step.staged.is_old_left)
                records.push_back(encode_record(intent_done_record{step.staged.name}));
        }
        batch_.rights.append_done(records);
        if (records.empty()) return;
        const bool nothing_changed = std::ranges::all_of(request_.actions, changes_nothing);
        auto written = append(records, /*sync=*/false, /*is_vital=*/!nothing_changed);
        if (written) return;
        // If the batch changed no files, a full disk is harmless: the steps fail and are retried later. Otherwise the
        // journal no longer describes the disk, and the node must stop.
        if (written.error() == errc::no_space && nothing_changed) give_up(written.error());
        else batch_.stop(written.error(), journal_named);
    }

    FileSystem& fs_;
    Journal& journal_;
    disk_request request_;
    disk_result out_;
    disk_batch<FileSystem, Journal> batch_;
    std::vector<disk_step> steps_;
    failed_paths failed_;
    std::map<entry_id, const disk_step*> latest_;  ///< the last step of this batch that has placed each entry
};

template <file_system FileSystem, class Journal>
disk_result run_batch(FileSystem& fs, Journal& journal, disk_request request) {
    return materialiser<FileSystem, Journal>(fs, journal, std::move(request)).run();
}

}  // namespace lockstep::sync
