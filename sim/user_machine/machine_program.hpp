// The program that runs on each computer of a simulated cluster of the user's machine, and its options.
#pragma once

#include <sim/computer/sim_policies.hpp>
#include <sim/core/scenario.hpp>

#include <lockstep/cluster/node/machine_node.hpp>

#include <functional>
#include <utility>

namespace lockstep::sim {

/// The options that all nodes share.
inline cluster_options cluster_options_of(const tunables& t) {
    cluster_options o;
    o.log_bytes_max = t.node.log_bytes_max;
    o.log_tail_bytes = t.node.log_tail_bytes;
    o.sessions_max = t.sessions_max;
    o.proposals_max = t.node.proposals_max;
    o.proposal_bytes_max = t.node.proposal_bytes_max;
    o.reads_max = t.members.reads_max;
    o.raft = t.node.raft;
    o.founding_wait = {};  // it would take much of a short run
    return o;
}

inline machine_tuning machine_tuning_of(const node_options& o) {
    machine_tuning t{o.formation_interval, o.resend_after, o.digest_interval};
    t.window_time_max = std::chrono::seconds(1);
    t.withhold_time_max = std::chrono::seconds(6);
    t.commit_interval = std::chrono::milliseconds(300);
    t.checkpoint_keep_time = std::chrono::seconds(11);  // a follower repeats its query after up to 8 s
    snapshot_keeper_options& k = t.snapshots;
    k.store.pack_bytes = o.pack_bytes;
    k.store.group_bytes_max = o.store_group_bytes_max;
    k.store.reserve_bytes = o.reserve_bytes;
    k.cuts = o.cuts;
    k.piece_bytes = o.piece_bytes;
    k.pulls = o.pulls;
    k.compaction = {o.log_bytes_max, o.log_tail_bytes, o.retry_after, o.hurry_pause};
    k.collection = {o.collect_after_bytes, o.piece_bytes, o.collect_again_after, o.hurry_pause, o.collect_first_after};
    k.collection.unused_bytes_max = o.unused_bytes_max;
    return t;
}

struct machine_program {
    machine_program(cluster_options o, const machine_kind& kind, const machine_tuning& tuning, node_system& s,
                    std::function<void(const report&)> tell)
        : version(kind.version), observer{std::move(tell)},
          node(std::move(o), kind, s.runtime, s.file_system, s.streams, observer, tuning) {}
    const raft::core* core() const { return node.core(); }

    const std::uint32_t version;  ///< of the user's machine
    bool has_stopped = false;     ///< the process is about to end
    program_observer observer;
    machine_node<sim_policies<program_observer>> node;
};

/// The computers of a cluster, as clients and operators reach them.
struct machine_site {
    const std::vector<std::unique_ptr<machine>>& machines;
    std::function<machine_program*(node_id)> program_of;

    machine& at(node_id id) const { return *machines.at(id.value - 1); }
    /// Null unless the node takes calls.
    machine_program* serving(node_id id) const {
        machine_program* const p = program_of(id);
        return p && !p->has_stopped ? p : nullptr;
    }
    /// `wanted` or the next node that takes calls; no_node if there is none.
    node_id serving_from(node_id wanted) const {
        for (std::uint64_t i = 0; i < machines.size(); ++i)
            if (const node_id id(1 + (wanted.value - 1 + i) % machines.size()); serving(id)) return id;
        return no_node;
    }
};

}  // namespace lockstep::sim
