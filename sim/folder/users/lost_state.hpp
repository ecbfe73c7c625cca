// Marks users' contents in a node's staging directory as possibly lost. They can be lost when the node's state is
// wiped, or when the node can no longer identify the staged files.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/mirror/local/staging.hpp>

#include <string>
#include <vector>

namespace lockstep::sim {

/// Called before `control`, a node's `.lockstep`, is wiped. Returns false to postpone that if a file in staging is open.
inline bool may_wipe_state(const sim_disk& disk, const std::string& control, edit_history& history) {
    std::vector<inode_ptr> staged{disk.find(control + "/staging")};
    if (!staged.front()) staged.clear();
    for (std::size_t i = 0; i < staged.size(); ++i) {
        const inode_ptr inode = staged[i];
        if (inode->open != 0) return false;
        for (const auto& [name, below] : inode->entries) staged.push_back(below);
    }
    for (const inode_ptr& inode : staged)
        if (inode->type == file_type::regular) history.may_be_lost(inode->content);
    return true;
}

/// A node that lost its journal keeps the files in its staging directories for an administrator. And while a disk was
/// absent, it may have taken the mount point for a plain directory, so the disk covers the edits that it moved there.
/// Files that are newer than `last_serial` have no such excuse.
// Excuse: "If the node has lost its record of the files on its disk"
inline void note_unidentified(const sim_disk& disk, std::uint64_t last_serial, edit_history& history) {
    const auto note = [&](const disk_inode& file) {
        if (file.serial <= last_serial) history.may_be_lost(file.content);
    };
    const auto note_strays = [&](this const auto& self, const disk_inode& directory) -> void {
        for (const auto& [name, inode] : directory.entries) {
            if (inode->is_directory()) self(*inode);
            else if (name.starts_with(sync::stray_prefix)) note(*inode);
        }
    };
    note_strays(*disk.root());
    disk.for_each_hidden([&](const disk_inode& covered) { for_each_file(covered, note); });
}

}  // namespace lockstep::sim
