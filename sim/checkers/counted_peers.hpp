// Checks that a core's peers and voters are those of its configuration, which configuration_in_force.hpp compares with
// the log. A voter counts only with the disk that the configuration lists: a wiped one has forgotten its promises.
// Source: docs/internals/traps.md 30, 31 (canonical/raft #250, dragonboat #256).
#pragma once

#include <sim/checkers/configuration_in_force.hpp>
#include <sim/checkers/onlooker.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class counted_peers final : public onlooker {
public:
    counted_peers(world& w, configuration_in_force::find_core core) : onlooker(w), core_(std::move(core)) {}

    void ended(node_id node) override { disks_.erase(node); }
    void connected(node_id node, node_id peer, disk_id disk) override { disks_[node][peer] = disk; }
    /// Each change of a configuration comes with a write, and so does each election and each commit.
    void persisted(const seen_write& w) override {
        if (const raft::core* core = core_(w.node)) check(*core);
    }

private:
    void check(const raft::core& core) {
        world_.judged(checker_id::counted_peers);
        const auto& [index, listed] = core.configuration();
        const auto id_of = [](const auto& member) { return member.first; };
        if (!std::ranges::equal(core.voters(), listed.voters, {}, {}, id_of))
            return wrong(core.self(), "has other voters than its configuration", index);
        if (core.peers().size() + listed.members.count(core.self()) != listed.members.size())
            return wrong(core.self(), "has other peers than its configuration", index);
        for (const raft::progress& peer : core.peers()) {
            if (!listed.members.contains(peer.id))
                return wrong(core.self(), "has other peers than its configuration", index);
            if (peer.counts && !may_count(core.self(), listed, peer.id))
                return wrong(core.self(),
                             "counts node " + std::to_string(peer.id.value) +
                                 ", whose disk is no voter in its configuration",
                             index);
        }
    }

    bool may_count(node_id node, const raft::configuration& listed, node_id peer) {
        const auto& shown = disks_[node];
        return shown.contains(peer) ? listed.is_voter(peer, shown.at(peer)) : listed.is_voter(peer);
    }

    configuration_in_force::find_core core_;
    /// For each running node, the disk that each peer last showed it.
    std::map<node_id, std::map<node_id, disk_id>> disks_;
};

}  // namespace lockstep::sim
