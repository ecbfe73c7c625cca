// Plans how to bring a disk to the state of the committed tree. The plan is a pure function of the disk state and the
// tree. Each step is possible once the earlier ones are done. The planner does not know how a step is carried out.
#pragma once

#include <lockstep/folder/tree/impl/planner.hpp>
#include <lockstep/folder/tree/local_entry.hpp>
#include <lockstep/folder/tree/plan.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <concepts>
#include <functional>
#include <utility>
#include <vector>

namespace lockstep::folder {

/// Plans the steps that bring `entries` from their state on the disk (`local`) to their state in `committed`. Also
/// plans steps for entries that occupy their names, and for the directories above them. All other entries are ignored.
///
/// `is_busy(entry_id)` returns true if the disk has a user's edit of the entry that is not committed yet. Such entries,
/// and everything below them, are left alone. Only metadata within `scope` needs steps. Of a move to another
/// directory and a change of rights, a plan has only the first, and defers the entry (move_order.hpp).
///
/// `stays(entry_id)` returns true for a removed directory that is known to hold files which are not replicated. The
/// removal of its parent spends no step on it, and is deferred.
///
/// `shields(entry_id)` returns true for a directory below which the disk lacks an earlier edit. Such a directory gets no
/// step that lets more people in, and is deferred. The entries in it get their steps at its old path.
///
/// Precondition: the content of every local file that is not busy is committed or stored elsewhere. The plan may
/// overwrite or remove such files.
template <disk_view View, class Busy>
    requires std::predicate<Busy&, entry_id>
plan make_plan(const tree& committed, const View& local, const std::vector<entry_id>& entries, Busy is_busy,
               plan_limits limits = {}, metadata_scope scope = {}, std::function<bool(entry_id)> stays = {},
               std::function<bool(entry_id)> shields = {}) {
    return detail::planner<View, Busy>(committed, local, std::move(is_busy), limits, scope, std::move(stays),
                                       std::move(shields))
        .run(entries);
}

}  // namespace lockstep::folder
