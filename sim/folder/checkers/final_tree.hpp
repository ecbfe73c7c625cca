// The checks of the directory with which a run ends. They read one member's disk, since trees_equal shows that the
// others have the same.
#pragma once

#include <sim/folder/checkers/nothing_lost.hpp>
#include <sim/folder/checkers/successive_saves.hpp>
#include <sim/folder/checkers/users_modes.hpp>
#include <sim/folder/state_loss.hpp>
#include <sim/folder/users/machine_users.hpp>
#include <sim/members/census.hpp>

#include <lockstep/base/assert.hpp>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class final_tree final : public checker {
public:
    /// All arguments but `root` must outlive the run. `users` has one element for each machine.
    final_tree(const tunables& tuned, const std::vector<std::unique_ptr<machine>>& machines,
               const std::vector<std::unique_ptr<machine_users>>& users, const census& members,
               const state_losses& losses, std::string root, edit_history& history)
        : tuned_(tuned), machines_(machines), users_(users), members_(members), losses_(losses), root_(std::move(root)),
          history_(history) {}

    void at_end(world& w) override {
        for (const auto& m : machines_)
            if (!members_.is_present(m->id())) history_.out_of_reach(m->id());
        // Check the last member. The first ones may have case-insensitive disks, on which some file names differ.
        std::set<node_id> holders = members_.present();
        std::erase_if(holders, [this](node_id id) { return !members_.has_data(id); });
        const inode_ptr top = disk_of(*holders.rbegin()).find(root_);
        LOCKSTEP_ASSERT(top);
        check_nothing_lost(w, *top, history_);
        check_users_modes(w, *top, history_);
        if (tuned_.overlapping_faults) return;
        for (const auto& u : users_)
            if (u->saves)
                check_successive_saves(w, *top, *u->saves,
                                       std::bind_front(&final_tree::may_look_old, this, u->saves->node()));
    }

private:
    bool may_look_old(node_id id, byte_view save) const {
        const auto* const closed = history_.find(save);
        const time_point at = closed ? closed->at : time_point{};
        // Only the timestamps tell a node whether a save came after a boot.
        // Excuse: "An intact file that changed around a boot can look torn too, and so become a conflict copy."
        const bool is_near_boot = losses_.at(id).precedes_recovery_from_boot(at, disk_of(id));
        if (is_near_boot && machines_[id.value - 1]->clock_was_set_back()) return true;
        // Excuse: "Edits and contents that only this member has stay on its disk."
        // Excuse: "If the node has lost its record of the files on its disk, edits that were made while it was stopped
        // become conflict copies"
        return !members_.is_present(id) || losses_.at(id).may_have_old_files(at);
    }
    sim_disk& disk_of(node_id id) const { return machines_[id.value - 1]->disk(); }

    const tunables& tuned_;
    const std::vector<std::unique_ptr<machine>>& machines_;
    const std::vector<std::unique_ptr<machine_users>>& users_;
    const census& members_;
    const state_losses& losses_;
    std::string root_;
    edit_history& history_;
};

}  // namespace lockstep::sim
