// What a node that replicates a user's machine tells about itself and its cluster.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

struct member_info {
    node_id id;
    std::string address;
    bool votes = false;
    bool reachable = false;  ///< this node, or a member that it is connected to
    std::uint64_t lag = 0;   ///< on the leader: the log entries that the member has not acknowledged; otherwise 0
    friend bool operator==(const member_info&, const member_info&) = default;
};

struct cluster_status {
    node_id id;
    node_id leader;  ///< `no_node` if this node knows none
    lockstep::term term;
    log_index commit;                  ///< the last entry that this node knows to be committed
    log_index applied;                 ///< the last entry that this node has applied
    log_index snapshot;                ///< the last entry that the newest durable snapshot covers
    log_index log_base;                ///< the log holds the entries after this one
    std::uint64_t installs = 0;        ///< snapshots of other members that this run has installed
    std::vector<member_info> members;  ///< by id; empty until the cluster is known
    std::string waiting_for;           ///< a phrase such as "a leader"; empty if the node takes part in the cluster
    std::uint32_t version = 1;         ///< commands up to this version are accepted, since all members have reached it
    /// The last entry of the log, committed or not. The node with the highest term there, and then the highest index,
    /// has the most.
    log_position log_end;
    log_index diverged{};  ///< where this run first saw that another member's state differs; 0 if it has not
    /// This run has applied all that the cluster had committed when the run began. It stays true without a leader.
    bool caught_up = false;
    node_id preferred_leader{};  ///< this node's option
    friend bool operator==(const cluster_status&, const cluster_status&) = default;
};

}  // namespace lockstep
