// Converts the planner's steps to the disk actions that materialiser.hpp carries out. Each action carries two
// local records: the expected state of the file or directory before the step, and its state afterwards.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/edits/unconfirmed_edits.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/tree/conflict_original.hpp>
#include <lockstep/folder/tree/planner.hpp>

#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// Whether new rights need a new inode. Another name of the old one may lie outside the replicated directory.
inline bool needs_new_inode(const sync::local_record& old, const folder::local_entry& wanted,
                            folder::metadata_scope scope) {
    const bool is_shared = old.type == folder::entry_type::file && sync::may_have_more_names(old.disk);
    if (!is_shared && old.type != folder::entry_type::symlink) return false;
    if (old.fit && scope.has_owners()) return true;  // each step looks for the missing accounts
    return scope.outdated(old.metadata, wanted.metadata) != 0 || (scope.has_owners() && old.mode != wanted.mode);
}

/// The read-only directories that the cluster has removed, and that `planned` only empties. Their mode must stay, since
/// no later step would restore it. The writer adds the owner's permissions for each call instead.
inline std::set<entry_id> emptied_read_only(const std::vector<folder::action>& planned, const sync::local_tree& local,
                                            const folder::tree& committed) {
    using kind = folder::action::kind;
    std::set<entry_id> ids;
    for (const auto& step : planned) {
        if (step.what != kind::set_attributes || committed.find(step.entry)) continue;
        const sync::known_record known = local.find(step.entry);
        if (known && (known->mode & 0700) == 0500 && step.result.mode == (known->mode | 0700)) ids.insert(step.entry);
    }
    // A directory must itself be writable to get another parent.
    for (const auto& step : planned)
        if (step.what == kind::move || step.what == kind::park) ids.erase(step.entry);
    return ids;
}

/// Returns the disk actions for `planned`. A step that changes only version numbers needs no disk action; its new local
/// record is passed to `adopt` instead.
template <class F>
std::vector<sync::disk_action> disk_steps(const std::vector<folder::action>& planned, const sync::edit_tracker& tracker,
                                          const unconfirmed_edits& unconfirmed, const folder::tree& committed,
                                          folder::metadata_scope scope, F adopt) {
    using kind = sync::disk_action::kind;
    using planned_kind = folder::action::kind;
    static constexpr kind kinds[] = {
        kind::make_directory, kind::write,           kind::move, kind::park, kind::set_attributes,
        kind::remove_file,    kind::remove_directory};
    std::vector<sync::disk_action> actions;
    std::map<entry_id, sync::local_record> latest;  // each entry's local record after the steps converted so far
    const std::set<entry_id> stay_read_only = emptied_read_only(planned, tracker.local(), committed);
    for (const auto& step : planned) {
        if (step.what == planned_kind::set_attributes && stay_read_only.contains(step.entry)) continue;
        const auto before = latest.find(step.entry);
        const sync::known_record local = before != latest.end() ? before->second : tracker.local().find(step.entry);
        sync::local_record record = local ? *local : sync::local_record{};
        static_cast<folder::local_entry&>(record) = step.result;
        // The planner cannot tell this, since its tree may have copies of local records, with their temporary modes.
        const folder::entry* const wanted = record.users_mode ? committed.find(step.entry) : nullptr;
        if (wanted && wanted->mode == record.mode) record.users_mode.reset();
        if (record.local_bits != 0) {
            const bool gets_accounts = (scope.outdated(local->metadata, record.metadata) & ~xattrs_part) != 0;
            record.local_bits = gets_accounts ? 0 : sync::lasting_local_bits(*local, record.mode);
        }
        const bool writes =
            step.what == planned_kind::write_content ||
            (step.what == planned_kind::set_attributes && local && needs_new_inode(*local, record, scope));
        if (writes) sync::forget_doubts(record);
        if (step.what == planned_kind::adopt) {
            adopt(record);
        } else {
            sync::disk_action action;
            action.what = writes ? kind::write : kinds[static_cast<std::size_t>(step.what)];
            action.entry = step.entry;
            action.path = step.path;
            action.to_path = step.to_path;
            if (local) action.expected = *local;
            else if (record.type == folder::entry_type::file)
                action.original = folder::original_name(committed, step.entry);
            action.record = record;
            action.sync_content = unconfirmed.contains(step.entry) && tracker.needs_sync(step.entry);
            actions.push_back(std::move(action));
        }
        latest[step.entry] = std::move(record);
    }
    return actions;
}

}  // namespace lockstep
