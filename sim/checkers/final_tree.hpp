// The checks of the directory with which a run ends. They read one member's disk, since trees_equal shows that the
// others have the same.
#pragma once

#include <sim/checkers/nothing_lost.hpp>
#include <sim/checkers/successive_saves.hpp>
#include <sim/checkers/users_modes.hpp>
#include <sim/faults/fault_atlas.hpp>
#include <sim/members/census.hpp>
#include <sim/workload/lost_state.hpp>
#include <sim/workload/machine_users.hpp>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class final_tree final : public checker {
public:
    /// All arguments but `root` must outlive the run. `users` has one element for each machine.
    final_tree(const std::vector<std::unique_ptr<machine>>& machines,
               const std::vector<std::unique_ptr<machine_users>>& users, const census& members,
               const fault_atlas& atlas, std::string root, edit_history& history)
        : machines_(machines), users_(users), members_(members), atlas_(atlas), root_(std::move(root)),
          history_(history) {}

    void at_end(world& w) override {
        for (const auto& m : machines_) excuse(*m);
        // Check the last member. The first ones may have case-insensitive disks, on which some file names differ.
        std::set<node_id> holders = members_.present();
        std::erase_if(holders, [this](node_id id) { return !members_.has_data(id); });
        const sim_disk& whole = disk_of(*holders.rbegin());
        nothing_lost(whole, root_, history_).at_end(w);
        users_modes(whole, root_, history_).at_end(w);
        successive_saves saves(whole, root_, [this](node_id id) {
            // Only the timestamps tell a node whether a save came after a boot.
            const bool hides_boot = disk_of(id).power_losses() != 0 && machines_[id.value - 1]->clock_was_set_back();
            return hides_boot || !members_.is_present(id) || atlas_.is_damaged(id) ||
                   disk_of(id).refused_for_room() != 0;
        });
        for (const auto& u : users_)
            if (u->saves) saves.add(*u->saves);
        saves.at_end(w);
    }

private:
    sim_disk& disk_of(node_id id) const { return machines_[id.value - 1]->disk(); }

    void excuse(machine& m) {
        if (!members_.is_present(m.id())) history_.out_of_reach(m.id());
        if (!atlas_.is_damaged(m.id())) return;
        if (const inode_ptr root = m.disk().find(root_)) note_kept_for_person(*root, history_);
        note_covered_edits(m.disk(), history_);
    }

    const std::vector<std::unique_ptr<machine>>& machines_;
    const std::vector<std::unique_ptr<machine_users>>& users_;
    const census& members_;
    const fault_atlas& atlas_;
    std::string root_;
    edit_history& history_;
};

}  // namespace lockstep::sim
