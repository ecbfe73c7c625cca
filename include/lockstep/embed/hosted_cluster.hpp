// A machine_node behind virtual calls.
#pragma once

#include <lockstep/embed/call.hpp>
#include <lockstep/embed/hosted_node.hpp>
#include <lockstep/machine/any_machine.hpp>
#include <lockstep/machine/calls.hpp>
#include <lockstep/node/cluster_options.hpp>
#include <lockstep/node/cluster_status.hpp>

namespace lockstep::embed {

/// Each function completes its call, and lets the user cancel it.
class hosted_cluster : public hosted_node {
public:
    virtual void apply(machine_command command, duration timeout, call_ptr<machine_answer> pending) = 0;
    virtual void read(read_kind kind, machine_reader reader, duration timeout, call_ptr<> pending) = 0;
    virtual void snapshot(call_ptr<log_index> pending) = 0;
    virtual cluster_status status() = 0;
};

/// Defined in make_cluster.hpp.
template <class Policies>
made_node make_cluster(asio_runtime& rt, report_handler reports, const cluster_options& options,
                       const machine_kind& kind);

}  // namespace lockstep::embed
