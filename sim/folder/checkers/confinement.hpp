// Checks that a node changes nothing outside its root directory and its state directory. This must hold for
// any names and links that it receives, and even if paths are swapped while it works.
// Source: docs/internals/traps.md, "The watched directory" 19.
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>

#include <string>
#include <utility>

namespace lockstep::sim {

class confinement final : public disk_checker {
public:
    /// `root` is the absolute path of the node's directory, which must exist. `state` is a separate state directory.
    confinement(world& w, sim_disk& disk, node_id node, std::string root, inode_ptr state = {})
        : disk_checker(w, disk, node, std::move(root)), top_(disk.find(root_)), state_(std::move(state)) {}

private:
    void node_changed(const disk_inode& directory, event_kind kind, bool, std::string_view name) override {
        if (kind == event_kind::closed_write || directory.serial == last_inside_) return;
        world_.judged(checker_id::confinement);
        // Compare inodes, not paths. If the root or a disk mounted below it is moved away, its files
        // still belong to the node.
        const disk_inode* highest = &directory;
        for (const disk_inode* at = &directory; at; at = at->parent.lock().get()) {
            highest = at;
            if (at == top_.get() || at == state_.get()) {
                last_inside_ = directory.serial;
                return;
            }
        }
        if (highest != disk_.root().get() && highest->top) return;
        // A change to the root's own attributes is reported in its parent directory.
        const auto changed = directory.entries.find(name);
        if (changed != directory.entries.end() && changed->second == top_) return;
        if (directory.links == 0) return;  // an unlinked directory is invisible
        wrong("changed " + path_on(disk_, directory).value_or("?") + "/" + std::string(name) +
              ", outside of its directory " + root_);
    }

    inode_ptr top_;
    inode_ptr state_;
    std::uint64_t last_inside_ = 0;  ///< cache: serial of the last directory found inside the root
};

}  // namespace lockstep::sim
