// Checks, at the end of a run, that every content that a user closed still exists, unless a user who had the content
// replaced, changed or removed it.
// Source: docs/guarantees.md, "The directory".
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <set>
#include <string>

namespace lockstep::sim {

/// `top` is the replicated directory on any of the disks that must be equal at the end.
inline void check_nothing_lost(world& w, const disk_inode& top, const edit_history& history) {
    if (!history.contents().empty()) w.judged(checker_id::nothing_lost);
    std::set<std::uint64_t> there;
    for (const auto& [name, inode] : top.entries)
        if (name != ".lockstep")
            for_each_file(*inode, [&](const disk_inode& file) { there.insert(edit_history::key(file.content)); });
    for (const auto& [key, content] : history.contents()) {
        if (content.given_up || there.contains(key)) continue;
        // Excuse: "A power failure can lose an edit that is not committed yet"
        if (content.maybe_lost && !content.committed) continue;
        // Excuse: "Edits and contents that only this member has stay on its disk."
        if (content.left_behind) continue;
        w.fail(exit_class::correctness, "lost: the content that " + node_name(content.node) + " closed as " +
                                            content.path + " (" + std::to_string(content.bytes) + " bytes, at " +
                                            std::to_string(content.at.time_since_epoch().count()) + " ns)");
    }
}

}  // namespace lockstep::sim
