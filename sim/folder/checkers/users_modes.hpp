// Checks, at the end of a run, that each directory has a mode that some user set. A node temporarily adds permissions
// to work in a restricted directory, and must never replicate that as an edit.
// Source: docs/internals/traps.md, "The watched directory".
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <sstream>
#include <string>
#include <utility>

namespace lockstep::sim {

class users_modes final : public checker {
public:
    /// `disk` is any of the disks that must be equal at the end.
    users_modes(const sim_disk& disk, std::string root, const edit_history& history)
        : disk_(disk), root_(std::move(root)), history_(history) {}

    void at_end(world& w) override {
        const inode_ptr top = disk_.find(root_);
        if (top) look(w, *top, {});
    }

private:
    void look(world& w, const disk_inode& directory, const std::string& path) const {
        for (const auto& [name, inode] : directory.entries) {
            if (!inode->is_directory() || name == ".lockstep") continue;
            const std::string at = path + "/" + name;
            w.judged(checker_id::users_modes);
            if (!history_.is_users_mode(inode->mode)) {
                std::ostringstream text;
                text << "no user gave " << at << " its mode " << std::oct << inode->mode;
                w.fail(exit_class::correctness, text.str(), "a mode that no user gave");
            }
            look(w, *inode, at);
        }
    }

    const sim_disk& disk_;
    std::string root_;
    const edit_history& history_;
};

}  // namespace lockstep::sim
