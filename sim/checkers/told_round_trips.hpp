// The round trips that transports have told their nodes, over time. Election time-outs grow with them. A node passes a
// round trip to its core once a turn, so the core may use any value of the last turn.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/raft/options.hpp>

#include <algorithm>
#include <map>
#include <vector>

namespace lockstep::sim {

/// All times are those of the node's own clock.
class told_round_trips {
public:
    struct range {
        duration shortest;
        duration longest;
    };

    void forget(node_id node) { told_.erase(node); }
    void add(node_id node, node_id peer, duration round_trip, time_point now) {
        round_trip = std::min(round_trip, raft::round_trip_max);
        std::vector<change>& changes = told_[node][peer];
        if (changes.empty() || changes.back().value != round_trip) changes.push_back({now, round_trip});
    }
    /// The values that have held at any time from `since` on. Before the first one, the round trip is 0.
    range since(node_id node, node_id peer, time_point since) {
        const std::vector<change>& changes = told_[node][peer];
        range r{duration::max(), duration::zero()};
        for (auto c = changes.rbegin(); c != changes.rend(); ++c) {
            r = {std::min(r.shortest, c->value), std::max(r.longest, c->value)};
            if (c->at < since) return r;
        }
        return {duration::zero(), r.longest};
    }

private:
    struct change {
        time_point at;
        duration value;
    };
    std::map<node_id, std::map<node_id, std::vector<change>>> told_;
};

}  // namespace lockstep::sim
