// Checks that files which a node temporarily cannot see are not removed. When an unmounted or covered disk returns, its
// files must still be in the tree, unless a user replaced or removed them elsewhere.
// Source: docs/operating/disks.md, "Mounted disks".
#pragma once

#include <sim/disk/disk_inode.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <set>

namespace lockstep::sim {

/// `hidden` is the directory that is visible again. `newest` is the tree of the node that has applied the most.
inline void check_absent_files(world& w, const edit_history& history, node_id node, const disk_inode& hidden,
                               const folder::tree& newest) {
    std::set<std::uint64_t> kept;
    newest.for_each([&](const folder::entry& e) { kept.insert(edit_history::key(e.hash)); });
    for_each_file(hidden, [&](const disk_inode& file) {
        const edit_history::closed_content* c = history.find(file.content);
        if (!c || !c->committed || c->given_up) return;
        // Excuse: "Moved files are removed elsewhere, and stay hidden below the mount."
        // nothing_lost checks such a file at the end of the run.
        if (c->moved_at != time_point{}) return;
        w.judged(checker_id::absent_files);
        if (kept.contains(edit_history::key(file.content))) return;
        w.fail(exit_class::correctness, "the content that " + node_name(c->node) + " closed as " + c->path +
                                            " was removed while it was hidden from " + node_name(node));
    });
}

}  // namespace lockstep::sim
