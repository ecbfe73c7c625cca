// Prepares a batch of steps on one volume for the materialiser. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/edits/unconfirmed_edits.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/tree/move_order.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::sync::detail {

/// The directories at and above `volume` whose records the journal must get before `actions` run. Recovery finds a
/// volume's staging directory through them. The fsync of the next batch's intents makes them durable too.
inline std::vector<entry_id> unrecorded_way_to(const std::string& volume, const std::vector<disk_action>& actions,
                                               const local_tree& local, const unconfirmed_edits& unconfirmed) {
    std::vector<entry_id> lacking;
    if (volume.empty() || std::ranges::all_of(actions, changes_nothing)) return lacking;
    for (auto id = local.resolve(volume).value_or(root_entry); id != root_entry; id = local.find(id)->where.parent) {
        const auto confirms = [id](const disk_action& step) { return step.entry == id && changes_nothing(step); };
        if (unconfirmed.contains(id) || std::ranges::any_of(actions, confirms)) lacking.push_back(id);
    }
    return lacking;
}

/// The directory to which the step adds a name. Nothing for the root, and for a directory that the same batch makes.
inline std::optional<file_status> expected_parent(const disk_action& action, const local_tree& local) {
    using kind = disk_action::kind;
    const bool is_new_file = action.what == kind::write && !action.expected;
    if (!is_new_file && action.what != kind::make_directory && action.what != kind::move) return std::nullopt;
    const known_record parent = local.find(action.record.where.parent);
    if (!parent || parent->type != folder::entry_type::directory || parent->disk.inode == 0) return std::nullopt;
    return parent->disk;
}

inline bool moves_file_out(const disk_action& action, const local_tree& local) {
    if (action.what != disk_action::kind::move || action.record.type != folder::entry_type::file) return false;
    if (!action.expected || action.path.empty()) return false;
    return folder::detail::access_by_move(local, action.expected->where.parent, local, action.record.where.parent)
        .lets_in;
}

/// Adds what the materialiser needs beyond the plan. A file above `piece_bytes` was fsynced when it was read.
inline void complete_request(disk_request& request, const edit_tracker& tracker, std::uint64_t piece_bytes) {
    using kind = disk_action::kind;
    for (disk_action& action : request.actions) {
        // Only scan_records knows when a directory's listing time may safely be written to the journal.
        action.record.listed_ns = 0;
        action.is_synced = action.record.size > piece_bytes;
        action.parent = expected_parent(action, tracker.local());
        action.lets_in = moves_file_out(action, tracker.local());
        if (action.expected && (action.what == kind::write || action.what == kind::remove_file))
            action.parent_modes = tracker.modes_above(action.expected->where.parent, action.path);
    }
    request.volume_entry = tracker.local().resolve(request.volume).value_or(root_entry);
    if (const auto top = tracker.local().find(request.volume_entry)) request.volume_number = top->volume;
}

}  // namespace lockstep::sync::detail
