// Simulates an operator who forgets the peers at the first start of a restored node. The node must refuse that start,
// and must not vote after the next one.
#pragma once

#include <sim/checkers/state_files.hpp>
#include <sim/computer/machine.hpp>

#include <lockstep/folder/node/options.hpp>

#include <set>

namespace lockstep::sim {

class wrong_options {
public:
    void restored(node_id node) { restored_.insert(node); }

    /// Call for each start. Returns true if `options` were made wrong.
    bool spoil(machine& m, node_options& options) {
        if (restored_.erase(m.id()) == 0 || options.peers.empty() || !knows_members(m)) return false;
        options.peers.clear();
        return true;
    }

private:
    /// A node without a founding record cannot notice the mistake: it would found a cluster of its own.
    static bool knows_members(machine& m) {
        const auto identity = identity_on(m.disk(), m.options().state);
        return identity && identity->founding;
    }

    std::set<node_id> restored_;
};

}  // namespace lockstep::sim
