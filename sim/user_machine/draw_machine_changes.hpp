// Draws the changes of members and the planned restarts for a run of the user's machine. The operator skips those that
// make no sense by then.
#pragma once

#include <sim/core/world.hpp>
#include <sim/faults/draw_changes.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <vector>

namespace lockstep::sim {

/// The only founder gets two more members, and then loses its state.
inline std::vector<fault> draw_lost_founder(random_generator& random, duration end) {
    std::vector<fault> faults(3);
    faults[0].kind = faults[1].kind = fault_kind::invite;
    faults[2].kind = fault_kind::wipe;
    faults[2].at = draw(random, end / 2, end * 7 / 8);
    faults[2].who.ids = {node_id(1)};
    faults[2].lasts = std::chrono::milliseconds(1);
    return faults;
}

/// Returns clean stops, and in some runs a move of all nodes, before `end`.
inline std::vector<fault> draw_machine_restarts(const world& w, std::uint64_t machines, duration end) {
    random_generator random = w.fork("restarts of a machine's nodes");
    std::vector<fault> faults(random.below(4));
    for (fault& f : faults) {
        f.at = draw(random, end / 4, end * 7 / 8);
        f.kind = random.one_in(5) ? fault_kind::readdress : fault_kind::hand_over;
        if (f.kind == fault_kind::hand_over) f.who.ids = {node_id(random.between(1, machines))};
        f.lasts = draw(random, std::chrono::milliseconds(1), std::chrono::seconds(1));
    }
    return faults;
}

/// Returns losses of one node's machine on disk, before `end`.
inline std::vector<fault> draw_lost_stores(const world& w, std::uint64_t machines, duration end) {
    random_generator random = w.fork("lost stores");
    std::vector<fault> faults(random.below(3));
    const node_id victim(random.between(1, machines));
    for (fault& f : faults) {
        f.at = draw(random, end / 8, end * 5 / 8);
        f.kind = fault_kind::lose_store;
        f.who.ids = {victim};
        f.by = random.one_in(2) ? 1 : 0;
        f.lasts = draw(random, std::chrono::milliseconds(1), end / 3 + std::chrono::milliseconds(1));
    }
    return faults;
}

/// One node goes on with a copy of its state. Then one is restored from a backup, and in half of the runs promoted.
inline std::vector<fault> draw_copied_states(const world& w, std::uint64_t machines, duration end) {
    random_generator random = w.fork("copied states");
    std::vector<fault> faults;
    const auto add = [&](fault_kind kind, node_id node, duration from, duration to) -> fault& {
        fault& f = faults.emplace_back();
        f.at = draw(random, from, to);
        f.kind = kind;
        f.who.ids = {node};
        return f;
    };
    add(fault_kind::copy_host, node_id(random.between(1, machines)), end / 8, end / 2);
    const node_id victim(random.between(1, machines));
    fault& restore = add(fault_kind::restore, victim, end / 4, end / 2);
    restore.by = 1;  // restored::state
    restore.lasts = draw(random, end / 64, end / 4);
    if (random.one_in(2)) add(fault_kind::promote, victim, end * 3 / 4, end * 7 / 8);
    return faults;
}

/// Returns faults before `end`, sorted by time. Raises `machines` by the spare ones that they need.
inline std::vector<fault> draw_machine_changes(const world& w, std::uint64_t& machines, duration end) {
    using enum fault_kind;
    constexpr fault_kind kinds[] = {invite, invite, replace, replace, remove, promote, demote, transfer, hand_over};
    constexpr std::uint64_t spares_max = 2, machines_max = 9;
    const std::uint64_t last = std::min(machines + spares_max, machines_max);
    random_generator random = w.fork("changes of a machine's members");
    if (machines == 1 && !random.one_in(3)) {
        machines = last;
        return draw_lost_founder(random, end);
    }
    const duration pause_max = std::chrono::seconds(random.between(2, 5));
    std::vector<fault> faults;
    for (duration at = draw(random, {}, pause_max); at < end; at += draw(random, {}, pause_max)) {
        fault f;
        f.at = at;
        f.kind = kinds[random.below(std::size(kinds))];
        if (needs_spares(f.kind) && machines == last) continue;
        if (f.kind == hand_over || (f.kind != invite && random.one_in(4))) f.who.leader = true;
        else if (f.kind != invite) f.who.ids = {node_id(random.between(1, machines))};
        if (f.kind == transfer && f.who.leader) f.who = {};
        if (f.kind == hand_over) f.lasts = draw(random, std::chrono::milliseconds(1), std::chrono::seconds(2));
        if (f.kind != transfer && f.kind != hand_over && random.one_in(2))
            faults.push_back(draw_fault_at_change(random, at, node_id(random.between(1, machines))));
        machines += needs_spares(f.kind) ? 1U : 0U;
        faults.push_back(f);
    }
    return faults;
}

}  // namespace lockstep::sim
