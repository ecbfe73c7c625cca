// Checks that stand-ins and narrowed rights stay on the node that lacks an account.
// - In every run, an edit of an entry never puts the stand-in in the place of its missing user or group.
// - If the edits of a path lie apart, each one on such a node leaves the cluster with the rights that its user has
//   changed, and otherwise with the real ones. A new path gets what it inherits on a server with all accounts.
// granted_rights.hpp checks that stand-ins widen no right, and that the real accounts follow in the end.
// Source: docs/internals/decisions/0040-owners.md, "Missing accounts".
#pragma once

#include <sim/core/server_tunables.hpp>
#include <sim/core/world.hpp>
#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/planned_edit.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Must live until the world's last event.
class stand_ins {
public:
    stand_ins(world& w, std::string root, const server_tunables& servers)
        : world_(w), root_(std::move(root)), servers_(servers) {}

    /// Call for each machine when its user starts. `disk` must outlive the run.
    void watch(node_id id, const sim_disk& disk, const std::vector<planned_edit>& edits);
    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after);

private:
    void expect(node_id id, const sim_disk& disk, const edit_order& edit);
    const folder::entry* entry_at(const std::string& path) const;
    void fail(node_id id, const std::string& kind, const std::string& details);

    world& world_;
    std::string root_;
    server_tunables servers_;
    log_index judged_;
    folder::tree tree_;          ///< at `judged_`
    std::set<entry_id> copies_;  ///< the entries that have had the stand-in as a real account
};

}  // namespace lockstep::sim
