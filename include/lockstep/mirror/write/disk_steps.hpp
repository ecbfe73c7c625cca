// Converts the planner's steps to the disk actions that materialiser.hpp carries out. Each action carries two
// local records: the expected state of the file or directory before the step, and its state afterwards.
#pragma once

#include <lockstep/folder/planner.hpp>
#include <lockstep/mirror/edits/edit_tracker.hpp>
#include <lockstep/mirror/edits/unconfirmed_edits.hpp>
#include <lockstep/mirror/local/disk_types.hpp>

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

namespace lockstep {

/// Returns the disk actions for `planned`. A step that changes only version numbers needs no disk action; its new local
/// record is passed to `adopt` instead.
template <class F>
std::vector<sync::disk_action> disk_steps(const std::vector<folder::action>& planned, const sync::edit_tracker& tracker,
                                          const unconfirmed_edits& unconfirmed, F adopt) {
    using kind = sync::disk_action::kind;
    using planned_kind = folder::action::kind;
    static constexpr kind kinds[] = {
        kind::make_directory, kind::write,           kind::move, kind::park, kind::set_attributes,
        kind::remove_file,    kind::remove_directory};
    std::vector<sync::disk_action> actions;
    std::map<entry_id, sync::local_record> latest;  // each entry's local record after the steps converted so far
    for (const auto& step : planned) {
        const auto before = latest.find(step.entry);
        const sync::known_record local = before != latest.end() ? before->second : tracker.local().find(step.entry);
        sync::local_record record = local ? *local : sync::local_record{};
        static_cast<folder::local_entry&>(record) = step.result;
        if (step.what == planned_kind::write_content) record.doubted = record.suspect = false;
        if (step.what == planned_kind::adopt) {
            adopt(record);
        } else {
            sync::disk_action action;
            action.what = kinds[static_cast<std::size_t>(step.what)];
            action.entry = step.entry;
            action.path = step.path;
            action.to_path = step.to_path;
            if (local) action.expected = *local;
            action.record = record;
            action.sync_content = unconfirmed.contains(step.entry);
            actions.push_back(std::move(action));
        }
        latest[step.entry] = std::move(record);
    }
    return actions;
}

}  // namespace lockstep
