// Checks, at the end of a run, that every content that a user closed still exists, unless a user who had the content
// replaced, changed or removed it.
// Source: docs/guarantees.md, "The directory".
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class nothing_lost final : public checker {
public:
    /// `disk` is any of the disks that must be equal at the end.
    nothing_lost(const sim_disk& disk, std::string root, const edit_history& history)
        : disk_(disk), root_(std::move(root)), history_(history) {}

    void at_end(world& w) override {
        if (!history_.contents().empty()) w.judged(checker_id::nothing_lost);
        const std::set<std::uint64_t> there = contents();
        for (const auto& [key, content] : history_.contents()) {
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

private:
    std::set<std::uint64_t> contents() const {
        std::set<std::uint64_t> found;
        const inode_ptr top = disk_.find(root_);
        if (!top) return found;
        for (const auto& [name, inode] : top->entries)
            if (name != ".lockstep")
                for_each_file(*inode, [&](const disk_inode& file) { found.insert(edit_history::key(file.content)); });
        return found;
    }

    const sim_disk& disk_;
    std::string root_;
    const edit_history& history_;
};

}  // namespace lockstep::sim
