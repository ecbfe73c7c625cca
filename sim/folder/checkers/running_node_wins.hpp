// Checks that no peer admits a copy of a node while it is connected to the original. A copy that no peer admits can
// neither displace nor end its original. An original that stops fails the run, like any stop without a fault.
// Source: docs/operating/backups.md.
#pragma once

#include <sim/network/sim_network.hpp>

namespace lockstep::sim {

/// The taps for the transport of a copy whose peers are all connected to the original.
inline sim_streams::frame_taps running_node_wins(world& w) {
    const auto ignore = [](node_id, node_id, const shared_bytes&) {};
    sim_streams::frame_taps taps{ignore, ignore, ignore};
    taps.connected = [&w](node_id copy, node_id peer, disk_id) {
        w.fail(exit_class::correctness,
               node_name(peer) + " admits a copy of " + node_name(copy) + ", although it is connected to the original");
    };
    return taps;
}

}  // namespace lockstep::sim
