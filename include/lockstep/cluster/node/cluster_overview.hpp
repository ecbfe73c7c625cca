// What an operator needs to know about a node and its peers, beyond the cluster_status.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_change.hpp>

#include <string>
#include <vector>

namespace lockstep::detail {

struct peer_link {
    node_id id;
    std::string address;
    bool connected = false;
    std::string why_unreachable;  ///< empty if the peer is connected and answers
    duration silent{};            ///< since this node last received something from the peer
};

struct cluster_overview {
    std::string role;          ///< leader, follower or candidate
    std::string awaited_role;  ///< such as "its vote"; empty if this node has the role that it is meant to have
    members_status members;
    std::vector<peer_link> peers;  ///< until the cluster is known: the founders
};

}  // namespace lockstep::detail
