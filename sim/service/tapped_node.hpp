// The shipped node on a simulated machine, behind the virtual calls that a `cluster` makes. Its body needs no part of
// Asio but the error codes, and shares the instantiation of the node with check_machine().
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/tunables.hpp>

#include <lockstep/cluster/embed/hosted_cluster.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/fwd.hpp>

#include <functional>
#include <memory>
#include <string>

namespace lockstep::sim::detail {

using wait_tap = std::function<unique_function<void(error_code, const std::string& result)>(const std::string& name)>;

/// All must be set.
struct node_taps {
    std::function<void(const start_result&)> started;
    std::function<void(const raft::entry&)> applied;
    std::function<void(log_position)> installed;

    // These see a call begin. The returned function sees it end, and that of a command may change the error.
    std::function<unique_function<error_code(error_code, const machine_answer&)>(const machine_command&)> command;
    wait_tap wait;
};

class tapped_node : public embed::hosted_cluster {
public:
    virtual const raft::core* core() const = 0;
};

/// The node refuses all changes of members, except for a transfer of leadership.
LOCKSTEP_DECL std::unique_ptr<tapped_node> make_tapped_node(node_system& system, const cluster_options& options,
                                                            const tunables& tuned, const machine_kind& kind,
                                                            const node_taps& taps, const report_handler& reports);

}  // namespace lockstep::sim::detail

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/service/impl/tapped_node.ipp>
#endif
