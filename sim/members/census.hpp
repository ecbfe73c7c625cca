// Which machines are members of a simulated cluster. The committed configuration comes from the disks; what became of
// a machine, and what was asked for, comes from the administrator. A node's id is always the number of its machine.
#pragma once

#include <sim/checkers/raft_record.hpp>
#include <sim/faults/fault_atlas.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

inline std::string machine_address(std::uint64_t id) { return "node" + std::to_string(id) + ":8000"; }

class census {
public:
    census(const raft_record& record, const std::vector<node_id>& founders)
        : record_(record), joined_(founders.begin(), founders.end()) {}

    /// The machine joins with this role, if it ever does.
    void plan_role(node_id id, newcomer_role role) { roles_[id] = role; }
    /// A newcomer has stored its id, or has started with one.
    void joined(node_id id) { joined_.insert(id); }
    /// The member will never run again with its key.
    void lost(node_id id) { lost_.insert(id); }
    /// A removal or a replacement of the member was asked for.
    void asked_to_leave(node_id id) { leaving_.insert(id); }

    /// A demotion or a promotion of the member was asked for. A promotion demotes a voter that has lost its disk.
    void asked_for_role(node_id id) { recast_.insert(id); }

    const raft_record& record() const noexcept { return record_; }
    const raft::configuration& committed() const { return record_.committed_configuration().value; }
    bool has_joined(node_id id) const { return joined_.contains(id); }
    bool is_lost(node_id id) const { return lost_.contains(id); }
    bool is_leaving(node_id id) const { return leaving_.contains(id); }
    bool may_lose_vote(node_id id) const {
        return is_leaving(id) || was_asked_for_role(id) || kind_of(id) == member_kind::witness;
    }
    bool was_asked_for_role(node_id id) const { return recast_.contains(id); }
    newcomer_role role_of(node_id id) const { return roles_.contains(id) ? roles_.at(id) : newcomer_role::member; }
    member_kind kind_of(node_id id) const { return kind_for(role_of(id)); }
    bool has_data(node_id id) const { return kind_of(id) == member_kind::data; }
    bool is_removed(node_id id) const { return committed().has_removed(id); }
    /// Whether the machine is a member that can run. Its directory must equal those of the others in the end.
    bool is_present(node_id id) const { return has_joined(id) && !is_lost(id) && !is_removed(id); }
    std::set<node_id> present() const {
        std::set<node_id> nodes = joined_;
        std::erase_if(nodes, [this](node_id id) { return !is_present(id); });
        return nodes;
    }
    /// Whether the node's disk has the committed configuration. Without it, the node may not admit the newest members.
    bool knows_members(node_id id) const {
        return record_.configuration_of(id).index >= record_.committed_configuration().index;
    }

    /// Nobody is demoted unasked, but any learner may be promoted. A witness is never steady: it holds no content.
    voter_bounds voters() const {
        const raft::configuration& now = committed();
        voter_bounds bounds;
        for (const node_id id : joined_) {
            if (is_removed(id)) continue;
            bounds.possible.insert(id);
            const bool in_each_set = now.voters.contains(id) && (!now.is_joint() || now.outgoing.contains(id));
            if (in_each_set && !may_lose_vote(id) && knows_members(id)) bounds.steady.insert(id);
        }
        return bounds;
    }

private:
    const raft_record& record_;
    std::set<node_id> joined_;
    std::set<node_id> lost_;
    std::set<node_id> leaving_;
    std::set<node_id> recast_;
    std::map<node_id, newcomer_role> roles_;
};

}  // namespace lockstep::sim
