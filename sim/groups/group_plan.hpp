// Where the members of one simulated group should run. Pure: group_operator.hpp makes the hosts follow it.
#pragma once

#include <sim/groups/group_place.hpp>

#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/host_address.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

namespace lockstep::sim {

struct group_plan {
    static constexpr std::uint64_t neighbour_size = 3;

    struct seat {
        node_id member;
        bool may_found = false;
        bool state_moved = false;
        bool has_older_log = false;  ///< its last restore has left its directory as it was
        bool is_replaced = false;    ///< it runs on until it hears of its removal
        time_point starts_at{};      ///< the member does not start earlier
    };
    struct member_move {
        node_id from;  ///< a host, like `to`
        node_id to;
        node_id old;  ///< a member, like `newcomer`
        node_id newcomer;
    };

    /// The founders of group N run on the hosts from N on, so a neighbour's ids differ from those of its hosts.
    group_plan(group_id group, std::uint64_t hosts) {
        const std::uint64_t size = group == first_group ? hosts : std::min(hosts, neighbour_size);
        while (highest.value < size) {
            const node_id host(1 + (group.value - 1 + highest.value) % hosts);
            seats[host] = {++highest, true};
            founders.push_back({highest, on_host(host)});
        }
    }

    /// If the hosts are the same, the old member is erased first.
    void begin_move(node_id from, node_id to) {
        moves.push_back({from, to, seats.at(from).member, ++highest});
        if (from == to) vacate(from);
        seats[to] = {highest};
    }
    void end_move(bool erases_at_once) {
        const member_move done = moves.front();
        moves.pop_front();
        if (member_on(done.from) != done.old) return;
        if (erases_at_once) vacate(done.from);
        else seats.at(done.from).is_replaced = true;
    }
    void vacate(node_id host) {
        seats.erase(host);
        to_erase.insert(host);
    }
    void end_absence() {
        absent = no_node;
        to_leave.clear();
    }
    void dissolve() {
        moves.clear();
        end_absence();
        while (!seats.empty()) vacate(seats.begin()->first);
    }

    node_id member_on(node_id host) const { return seats.contains(host) ? seats.at(host).member : no_node; }
    bool is_leaving(node_id host) const {
        return !seats.contains(host) || seats.at(host).is_replaced ||
               std::ranges::contains(moves, member_on(host), &member_move::old);
    }
    bool is_arriving(node_id host) const { return std::ranges::contains(moves, host, &member_move::to); }
    bool is_changing() const noexcept { return !moves.empty() || !to_erase.empty() || seats.empty(); }

    std::vector<peer_address> founders;
    node_id highest;
    std::map<node_id, seat> seats;  ///< by host
    std::set<node_id> to_erase;     ///< the hosts that may still have a former member
    std::deque<member_move> moves;  ///< only the first is asked for
    node_id absent;                 ///< the member on this host stays stopped during the moves of `to_leave`
    std::deque<node_id> to_leave;   ///< hosts
    time_point next_step_at{};      ///< of a request for a change, or of a new founding
};

}  // namespace lockstep::sim
