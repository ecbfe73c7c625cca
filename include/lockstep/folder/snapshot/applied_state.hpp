// Holds the committed tree: all files and directories as of the last applied log entry.
#pragma once

#include <lockstep/cluster/snapshot/kept_snapshot.hpp>
#include <lockstep/folder/transfer/tree_store.hpp>
#include <lockstep/folder/tree/apply.hpp>

#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class applied_state : public kept_snapshot<Member, Runtime, tree_snapshot> {
public:
    using kept_snapshot<Member, Runtime, tree_snapshot>::kept_snapshot;

    /// Initializes the committed tree from `snapshot`. A node without a snapshot passes an empty one at position 0.
    void begin(tree_snapshot snapshot, snapshot_record_writer write) {
        committed_ = snapshot.tree;
        this->begin_with(std::move(snapshot), std::move(write));
    }

    const folder::tree& committed() const noexcept { return committed_; }

    /// Call for each committed log entry, in order. If the entry holds a command, call apply() next.
    void advance(log_position at) { this->set_applied(at); }
    folder::outcome apply(log_index index, const folder::command& command, std::vector<folder::entry>& former) {
        return folder::apply(committed_, index, command, former);
    }

    /// Replaces the committed tree with the newest snapshot. Returns the files and directories that changed.
    std::vector<entry_id> install_newest() {
        const tree_snapshot& newest = this->newest_snapshot();
        std::vector<entry_id> changed;
        diff(committed_, newest.tree,
             [&](entry_id id, const folder::entry*, const folder::entry*) { changed.push_back(id); });
        committed_ = newest.tree;
        this->set_applied(newest.at);
        return changed;
    }

private:
    folder::tree committed_;
};

}  // namespace lockstep
