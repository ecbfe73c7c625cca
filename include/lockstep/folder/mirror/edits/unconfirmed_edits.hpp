// Users' edits on this disk that are committed, but not in the journal yet. For each, a step writes the record that
// replaces its proposal. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <optional>
#include <set>

namespace lockstep {

class unconfirmed_edits {
public:
    void add(entry_id id) { ids_.insert(id); }
    /// Call when a step failed or was postponed. If the step came from take_step(), its edit is listed again.
    void add_again(const sync::disk_action& action) {
        using kind = sync::disk_action::kind;
        if (action.what == kind::confirm || action.what == kind::forget) ids_.insert(action.entry);
    }
    bool contains(entry_id id) const { return ids_.contains(id); }
    bool empty() const noexcept { return ids_.empty(); }

    /// Call when the disk holds the committed state of the entry. If a user made that edit here, takes it off the list
    /// and returns the step that writes it to the journal.
    std::optional<sync::disk_action> take_step(entry_id id, const folder::tree& committed,
                                               const sync::local_tree& local) {
        if (ids_.erase(id) == 0) return std::nullopt;
        const folder::entry* const entry = committed.find(id);
        if (!entry && !local.contains(id)) return sync::forgetting(id);
        if (!entry || !local.path_of(id)) return std::nullopt;
        sync::disk_action step = take_step_as_it_is(id, local);
        step.record.content_version = entry->content_version;
        step.record.placement_version = entry->placement_version;
        return step;
    }
    /// Like take_step(), for a disk that may not hold the committed state yet. Precondition: the entry has a path.
    sync::disk_action take_step_as_it_is(entry_id id, const sync::local_tree& local) {
        ids_.erase(id);
        sync::disk_action step;
        step.what = sync::disk_action::kind::confirm;
        step.entry = id;
        step.path = *local.path_of(id);
        step.record = *local.find(id);
        return step;
    }

private:
    std::set<entry_id> ids_;
};

}  // namespace lockstep
