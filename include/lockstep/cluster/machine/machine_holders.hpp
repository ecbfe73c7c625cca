// Tells which other members could give a snapshot of the machine. One that lacks its machine keeps saying so.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <tuple>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class machine_holders {
public:
    static constexpr duration notice_lifetime = std::chrono::seconds(5);

    explicit machine_holders(const Member& member) : member_(member) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member>);
    }

    void lacks_machine(node_id peer, time_point now) {
        std::erase_if(lacks_until_, [now](const auto& notice) { return notice.second <= now; });
        lacks_until_[peer] = now + notice_lifetime;
    }
    bool lacks(node_id peer, time_point now) const {
        return lacks_until_.contains(peer) && now < lacks_until_.at(peer);
    }

    /// In the order of their disk ids, beginning above this node's. So a series of successors reaches every member,
    /// and each group of a host has another order.
    std::vector<node_id> all(time_point now) const {
        std::vector<node_id> holders;
        for (const node_id peer : member_.members().data_peers()) {
            if (!lacks(peer, now) && member_.links().is_connected(peer) && !member_.gives_snapshot_to(peer))
                holders.push_back(peer);
        }
        const auto place = [this](node_id peer) {
            const disk_id disk = member_.members().disk_of(peer);
            return std::tuple(disk < member_.members().disk_of(member_.id()), disk, peer);
        };
        std::ranges::sort(holders, {}, place);
        return holders;
    }

    /// For a leader: a holder that could lead instead, or no_node.
    node_id successor(time_point now) const {
        for (const node_id peer : all(now))
            if (member_.members().proven(peer) && member_.links().reachable().contains(peer)) return peer;
        return no_node;
    }

private:
    const Member& member_;
    std::map<node_id, time_point> lacks_until_;
};

}  // namespace lockstep
