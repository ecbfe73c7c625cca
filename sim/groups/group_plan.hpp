// Where the members of one simulated group should run. Pure: group_operator.hpp makes the hosts follow it.
#pragma once

#include <sim/groups/group_place.hpp>

#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/host_address.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace lockstep::sim {

struct group_plan {
    static constexpr std::uint64_t neighbour_size = 3;

    struct seat {
        node_id member;
        bool may_found = false;
        time_point starts_at{};  ///< the member does not start earlier
    };
    /// Names two hosts.
    struct member_move {
        node_id from;
        node_id to;
    };

    /// The founders of group N run on the hosts from N on, so a neighbour's ids differ from those of its hosts.
    group_plan(group_id group, std::uint64_t hosts) {
        const std::uint64_t size = group == watched_group ? hosts : std::min(hosts, neighbour_size);
        while (highest.value < size) {
            const node_id host(1 + (group.value - 1 + highest.value) % hosts);
            seats[host] = {++highest, true};
            founders.push_back({highest, on_host(host)});
        }
    }

    void begin_move(member_move wanted) {
        move = wanted;
        seats[wanted.to] = {++highest};
    }
    void end_move() {
        vacate(move->from);
        move.reset();
    }
    void dissolve() {
        move.reset();
        while (!seats.empty()) vacate(seats.begin()->first);
    }

    bool is_leaving(node_id host) const { return !seats.contains(host) || (move && move->from == host); }
    bool is_changing() const noexcept { return move || !to_erase.empty() || seats.empty(); }

    std::vector<peer_address> founders;
    node_id highest;
    std::map<node_id, seat> seats;  ///< by host
    std::set<node_id> to_erase;     ///< the hosts that still have a former member
    std::optional<member_move> move;

private:
    void vacate(node_id host) {
        seats.erase(host);
        to_erase.insert(host);
    }
};

}  // namespace lockstep::sim
