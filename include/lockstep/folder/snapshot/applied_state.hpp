// Holds the committed tree: all files and directories as of the last applied log entry. Also holds the shown tree, which
// is what this node's directory should have. The two differ only on a reader with a part.
#pragma once

#include <lockstep/cluster/snapshot/kept_snapshot.hpp>
#include <lockstep/folder/transfer/tree_store.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/part_view.hpp>

#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class applied_state : public kept_snapshot<Member, Runtime, tree_snapshot> {
public:
    applied_state(Member& member, Runtime& rt, folder::tree_part part)
        : kept_snapshot<Member, Runtime, tree_snapshot>(member, rt), part_(std::move(part)) {}

    /// Initializes the committed tree from `snapshot`. A node without a snapshot passes an empty one at position 0.
    void begin(tree_snapshot snapshot, snapshot_record_writer write) {
        replace(snapshot.tree, folder::part_of(part_, snapshot.tree));
        this->begin_with(std::move(snapshot), std::move(write));
    }

    const folder::tree& committed() const noexcept { return committed_; }
    const folder::tree& shown() const noexcept { return part_.is_whole() ? committed_ : view_; }
    const folder::tree_part& part() const noexcept { return part_; }

    /// Call for each committed log entry, in order. If the entry holds a command, call apply() next.
    void advance(log_position at) { this->set_applied(at); }
    folder::outcome apply(log_index index, const folder::command& command, std::vector<folder::entry>& former) {
        return folder::apply(committed_, index, command, former);
    }
    /// Call after each apply(), with its results. Returns the entries that have changed in the shown tree, and replaces
    /// `former` with their former states.
    std::vector<entry_id> show(const std::vector<entry_id>& touched, std::vector<folder::entry>& former) {
        return part_.is_whole() ? touched : folder::update_view(view_, part_, committed_, touched, former);
    }

    /// Replaces the committed tree with the newest snapshot, and the shown tree with `next`, which is the part of that
    /// snapshot. Returns the files and directories that changed in the shown tree.
    std::vector<entry_id> install_newest(folder::tree next) {
        const tree_snapshot& newest = this->newest_snapshot();
        std::vector<entry_id> changed;
        diff(shown(), next, [&](entry_id id, const folder::entry*, const folder::entry*) { changed.push_back(id); });
        replace(newest.tree, std::move(next));
        this->set_applied(newest.at);
        return changed;
    }

    void check_invariants() const { LOCKSTEP_ASSERT(part_.is_whole() || view_ == folder::part_of(part_, committed_)); }

private:
    void replace(const folder::tree& whole, folder::tree view) {
        committed_ = whole;
        if (!part_.is_whole()) view_ = std::move(view);
    }

    const folder::tree_part part_;
    folder::tree committed_;
    folder::tree view_;  ///< unused without a part
};

}  // namespace lockstep
