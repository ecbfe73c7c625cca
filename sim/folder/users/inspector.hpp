// An operator who probes `/readyz` on each node, and runs `verify` at random times. At rest, each node verifies all its
// files, and one does so again after a bit has flipped. true_readiness and verify_answers judge the answers.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/tunables.hpp>
#include <sim/folder/state_loss.hpp>
#include <sim/folder/users/edit_history.hpp>
#include <sim/members/census.hpp>

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/spares/verification.hpp>
#include <lockstep/folder/tree/tree.hpp>
#include <lockstep/raft/core.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace lockstep::sim {

/// A running node. Valid within one event.
struct inspected_node {
    const raft::core& core;
    const folder::tree& committed;
    const sync::local_tree* records;  ///< null without a mirror
    bool may_be_rolled_back;
    std::function<node_status()> status;
    std::function<void()> ask_peers;
    std::function<result<std::shared_ptr<verification>>(const std::string& path)> verify;
};

/// Lifetime: outlives the events of the world. The objects that it refers to must outlive the run.
class inspector {
public:
    struct cluster_view {
        world& in;
        std::string root;
        const tunables& tuned;
        const census& members;
        const state_losses& losses;
        edit_history& history;
        std::function<std::optional<inspected_node>(node_id)> node;
    };
    explicit inspector(cluster_view cluster);
    ~inspector();
    inspector(const inspector&) = delete;
    inspector& operator=(const inspector&) = delete;

    /// Begins to inspect this machine. The other functions pass over machines that are not watched.
    void watch(machine& m);
    void started(node_id id);
    void applied(log_index index);
    /// Begins no further verification by chance.
    void calm();

    /// Both run the world. Precondition: the cluster has settled.
    void verify_at_rest();
    void await_readiness();

private:
    class post;

    cluster_view cluster_;
    std::map<node_id, std::unique_ptr<post>> posts_;
    log_index applied_;  ///< by any node
    bool is_calm_ = false;
};

}  // namespace lockstep::sim
