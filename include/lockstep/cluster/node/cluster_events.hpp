// The changes of a cluster_status, as a node reports them to its program: docs/concepts/operations.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/node/cluster_status.hpp>

#include <cstdint>
#include <vector>

namespace lockstep {

/// One change of this node's status. `node` is the member that it concerns, or else this node. A change of the members
/// may not be committed yet.
struct cluster_event {
    enum class kind : std::uint8_t {
        leader_changed,      ///< `node` leads in `term`. It is `no_node` if this node knows no leader
        member_added,        ///< also for each founder, once the cluster is known
        member_removed,      ///< follows peer_down, if the member was connected
        role_changed,        ///< the member has gained or lost its vote: see `votes`
        peer_up,             ///< this node has connected to the member
        peer_down,           ///< this node has lost its connection to the member
        snapshot_saved,      ///< the newest durable snapshot is the one at `index`. It may be another node's
        snapshot_installed,  ///< another node's snapshot at `index` has replaced the machine
        version_reached,     ///< all members have reached `version`
        diverged,            ///< another member's state differs at `index`
    };
    kind what = kind::leader_changed;
    node_id node{};
    lockstep::term term{};      ///< this node's term at the time
    log_index index{};          ///< this node's applied index at the time, unless the kind names another
    bool votes = false;         ///< for member_added and role_changed
    std::uint32_t version = 0;  ///< for version_reached
    friend bool operator==(const cluster_event&, const cluster_event&) = default;
};

struct cluster_events {
    std::uint64_t cursor = 0;             ///< pass it to the next call
    bool missed = false;                  ///< events are missing: start again from `status`
    std::vector<cluster_event> events{};  ///< oldest first; empty exactly if `missed` is set
    cluster_status status{};              ///< after the last of the events
};

}  // namespace lockstep
