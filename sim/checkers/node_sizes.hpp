// Collects the bounded sizes that every kind of node has: those of its Raft core and its send queues.
#pragma once

#include <sim/checkers/bounds.hpp>
#include <sim/core/tunables.hpp>

#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <cstdint>
#include <vector>

namespace lockstep::sim {

/// `entry_bytes_max` is the maximum size of one command. An empty queue accepts one frame of any size.
/// A transport that can check its invariants does so first, because its sizes mean nothing without them.
template <class Transport>
void add_sizes_of(const raft::core& core, const Transport& transport, const tunables& tuned,
                  std::uint64_t entry_bytes_max, std::vector<bounded_size>& sizes) {
    if constexpr (requires { transport.check_invariants(); }) transport.check_invariants();
    const raft::options& o = tuned.node.raft;
    const node_id id = core.self();
    const std::uint64_t control = tuned.messages ? tuned.frames.queue_bytes_max : tuned.transport.queue_bytes_max;
    const std::uint64_t bulk =
        tuned.messages ? tuned.frames.bulk_queue_bytes_max : tuned.transport.bulk_queue_bytes_max;
    const std::uint64_t control_max = std::max<std::uint64_t>(control, o.append_bytes_max + entry_bytes_max);
    constexpr std::uint64_t bytes_besides_chunk = 8;
    const content::pull_options& pulls = tuned.node.pulls;
    const std::uint64_t answer =
        std::min<std::uint64_t>(pulls.query_bytes_max, pulls.query_chunks_max * tuned.node.cuts.max) +
        pulls.query_chunks_max * bytes_besides_chunk;
    const std::uint64_t bulk_max =
        std::max(bulk, std::max<std::uint64_t>(tuned.node.piece_bytes, answer) + entry_bytes_max);
    sizes.push_back({id, "uncommitted_bytes_max", core.uncommitted_bytes(), o.uncommitted_bytes_max + entry_bytes_max});
    sizes.push_back({id, "apply_bytes_max", core.applying_bytes(), o.apply_bytes_max + entry_bytes_max});
    // Entries that are not yet durable must stay in memory, so they may exceed the bound.
    const std::size_t window = core.window_bytes();
    sizes.push_back({id, "window_bytes_max", window > o.window_bytes_max ? core.durable_window_bytes() : window,
                     o.window_bytes_max});
    for (const raft::progress& p : core.peers()) {
        sizes.push_back({id, "queue_bytes_max", transport.queued_bytes(p.id, channel::control), control_max});
        sizes.push_back({id, "queue_bytes_max", transport.queued_bytes(p.id, channel::urgent), control_max});
        sizes.push_back({id, "bulk_queue_bytes_max", transport.queued_bytes(p.id, channel::bulk), bulk_max});
    }
}

}  // namespace lockstep::sim
