// Invariants of the whole cluster, checked in every state. They rely on the nodes' disks, their messages and the
// history of commits, instead of trusting a core. Each property is one function, whose comment cites its source.
#pragma once

#include <sim/explore/cluster_state.hpp>
#include <sim/explore/interned.hpp>
#include <sim/explore/packed_log.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>

namespace lockstep::sim::explore {

/// The nodes of one state.
struct cluster_view {
    std::size_t nodes = 0;
    std::array<const member_facts*, nodes_max> of{};
    const memory* known = nullptr;
    member_change voters;
    bool has_witness = false;  ///< the last node is one

    /// The disk of node `i`, counted from 0. A witness's blank entries stand for those of `full`.
    packed_log disk_beside(std::size_t i, const packed_log& full) const {
        packed_log disk = of[i]->disk;
        if (has_witness && i + 1 == nodes) disk.commands = full.commands;
        return disk;
    }
};

/// Log matching (Raft, figure 3): where two logs have an entry of the same index and term, they are the same up to
/// there.
inline bool logs_match(const packed_log& a, const packed_log& b) {
    for (std::uint64_t i = std::min(a.size, b.size); i != 0; --i)
        if (a.term_at(i) == b.term_at(i)) return same_entries(a, b, i);
    return true;
}
inline bool log_matching(const cluster_view& v) {
    for (std::size_t i = 0; i < v.nodes; ++i)
        for (std::size_t j = 0; j < i; ++j)
            if (!logs_match(v.disk_beside(i, v.of[j]->disk), v.of[j]->disk)) return false;
    return true;
}

/// Leader completeness (Raft, figure 3): a leader has every entry committed in earlier terms. A deposed leader that has
/// not yet learned of the newer term is exempt.
inline bool leader_completeness(const cluster_view& v) {
    for (std::size_t i = 0; i < v.nodes; ++i) {
        const member_facts& f = *v.of[i];
        if (f.role != raft::role::leader || f.term < v.known->committed_in) continue;
        if (!same_terms(f.log, v.known->committed, v.known->committed.size)) return false;
    }
    return true;
}

inline bool majority_has(const cluster_view& v, node_set voters, std::uint64_t entries) {
    int holders = 0;
    for (std::size_t i = 0; i < v.nodes; ++i)
        holders +=
            contains(voters, i + 1) && same_entries(v.disk_beside(i, v.known->committed), v.known->committed, entries);
    return holders * 2 > std::popcount(voters);
}

/// Committed entries are always durable on a majority, counted directly from the disks (openraft #1802). The old voters
/// hold everything up to the entry that begins a change. Once that is committed, the new voters hold everything.
inline bool committed_on_majority(const cluster_view& v) {
    const packed_log& committed = v.known->committed;
    const std::uint64_t change = first_configuration(committed);
    if (change == 0) return majority_has(v, v.voters.before, committed.size);
    return majority_has(v, v.voters.before, change) && majority_has(v, v.voters.after, committed.size);
}

/// Each node's log matches the committed history up to its commit index (Raft, figure 3: state-machine safety, checked
/// before entries are applied).
inline bool commits_agree(const cluster_view& v) {
    for (std::size_t i = 0; i < v.nodes; ++i)
        if (!same_terms(v.of[i]->log, v.known->committed, v.of[i]->commit)) return false;
    return true;
}

/// A witness holds no command, and never stands. It would elect some other node even if all of them crashed now
/// (braft #321).
inline const char* broken_by_witness(const cluster_view& v) {
    const member_facts& witness = *v.of[v.nodes - 1];
    if (witness.disk.commands != 0) return "the witness stores a command";
    if (witness.role != raft::role::follower) return "the witness stands for election";
    const auto end_of = [](const packed_log& log) { return std::pair(log.term_at(log.size), log.size); };
    for (std::size_t i = 0; i + 1 < v.nodes; ++i)
        if (end_of(v.of[i]->disk) >= end_of(witness.log)) return nullptr;
    return "the witness is ahead of all other disks";
}

/// The name of the first property that does not hold, or nothing.
inline const char* broken_property(const cluster_view& v) {
    if (!log_matching(v)) return "log matching: two disks have an entry in common, and differ before it";
    if (!committed_on_majority(v)) return "a committed entry is not durable on a majority of the nodes";
    if (!commits_agree(v)) return "a node's commit index covers an entry that was not committed";
    if (!leader_completeness(v)) return "leader completeness: a leader lacks a previously committed entry";
    return v.has_witness ? broken_by_witness(v) : nullptr;
}

}  // namespace lockstep::sim::explore
