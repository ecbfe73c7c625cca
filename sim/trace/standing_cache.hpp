// Caches the numbers that a trace takes from a folder node's status. A trace asks after every event, and a whole status
// costs many times as much as an event.
#pragma once

#include <sim/trace/state_trace.hpp>

#include <lockstep/folder/node/status.hpp>

#include <map>
#include <optional>

namespace lockstep::sim {

class standing_cache {
public:
    /// Call when the node starts, reports, or applies an entry.
    void forget(node_id id) { known_.erase(id); }

    /// Precondition: the node has its core.
    template <class Node>
    standing of(node_id id, const Node& node) {
        standing& known = known_[id];
        if (!known.core || known.synced != likely_synced(node).value) {
            const auto status = node.status();
            known = {node.core(), status.synced.value, status.conflicts};
        }
        return known;
    }

private:
    /// Only says when to ask the status again.
    template <class Node>
    static log_index likely_synced(const Node& node) {
        const log_index applied = node.core()->applied_index();
        if (!node.sync()) return node.kind() == member_kind::witness ? applied : log_index{};
        const std::optional<log_index> behind = node.sync()->first_behind();
        return behind && *behind <= applied ? *behind - 1 : applied;
    }

    std::map<node_id, standing> known_;
};

}  // namespace lockstep::sim
