// The program that runs on each machine of a simulated folder cluster.
#pragma once

#include <sim/computer/sim_policies.hpp>

#include <lockstep/folder/node/folder_node.hpp>

#include <functional>
#include <utility>

namespace lockstep::sim {

using node_type = folder_node<sim_policies<program_observer>>;

/// A folder_node and the observer that receives its reports.
struct folder_program {
    folder_program(node_options o, node_system& s, std::function<void(const report&)> tell)
        : observer{std::move(tell)},
          node(std::move(o), s.runtime, s.file_system, s.streams, s.kernel_events, observer) {}
    folder_program(const folder_program&) = delete;
    folder_program& operator=(const folder_program&) = delete;
    const raft::core* core() const { return node.core(); }

    program_observer observer;
    node_type node;
};

}  // namespace lockstep::sim
