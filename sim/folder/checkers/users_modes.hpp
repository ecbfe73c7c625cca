// Checks, at the end of a run, that each directory has a mode that some user set. A node temporarily adds permissions
// to work in a restricted directory, and must never replicate that as an edit.
// Source: docs/internals/traps.md, "The watched directory".
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <sstream>
#include <string>

namespace lockstep::sim {

/// `top` is the replicated directory on any of the disks that must be equal at the end.
inline void check_users_modes(world& w, const disk_inode& top, const edit_history& history) {
    for_each_visible(top, "/", [&](const std::string& path, const disk_inode& inode) {
        if (!inode.is_directory()) return;
        w.judged(checker_id::users_modes);
        if (history.is_users_mode(inode.mode) || history.is_excused_mode(path, inode.mode)) return;
        std::ostringstream text;
        text << "no user gave " << path << " its mode " << std::oct << inode.mode;
        w.fail(exit_class::correctness, text.str(), "a mode that no user gave");
    });
}

}  // namespace lockstep::sim
