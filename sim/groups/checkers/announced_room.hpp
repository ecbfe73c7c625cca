// Checks that each group whose bulk frame was refused gets `drained`, although the groups share one connection.
// Source: docs/concepts/transport.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/groups/group_place.hpp>

#include <functional>
#include <map>
#include <string>

namespace lockstep::sim {

/// One run of one member.
class announced_room {
public:
    announced_room(world& w, group_place place) : world_(w), place_(place) {}

    void refused(node_id peer) { waiting_.try_emplace(peer, false); }
    bool awaits(node_id peer) const { return waiting_.contains(peer); }
    void drained(node_id peer) {
        if (waiting_.erase(peer) != 0) world_.judged(checker_id::announced_room);
    }

    /// `drained` may be posted already, so only a second look fails. The member's tasks must run between two looks.
    void look(const std::function<bool(node_id)>& has_empty_queue) {
        for (auto& [peer, was_empty] : waiting_) {
            if (was_empty)
                world_.fail(exit_class::liveness,
                            place_.name() + " is not told of room for node " + std::to_string(peer.value));
            was_empty = has_empty_queue(peer);
        }
    }

private:
    world& world_;
    group_place place_;
    std::map<node_id, bool> waiting_;  ///< for each peer, whether its queue was empty at the last look
};

}  // namespace lockstep::sim
