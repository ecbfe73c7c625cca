// A machine_node behind virtual calls.
#pragma once

#include <lockstep/cluster/embed/call.hpp>
#include <lockstep/cluster/embed/hosted_node.hpp>
#include <lockstep/cluster/machine/any_machine.hpp>
#include <lockstep/cluster/machine/calls.hpp>
#include <lockstep/cluster/node/cluster_events.hpp>
#include <lockstep/cluster/node/cluster_metrics.hpp>
#include <lockstep/cluster/node/cluster_options.hpp>
#include <lockstep/cluster/node/cluster_overview.hpp>
#include <lockstep/cluster/node/cluster_status.hpp>

#include <cstdint>
#include <memory>
#include <string>

namespace lockstep::embed {

struct cluster_place {
    asio_runtime* runtime = nullptr;  ///< null in the simulator
    std::string directory{};
};

/// Each function that takes a call completes it, and lets the user cancel it.
class hosted_cluster : public hosted_node {
public:
    cluster_place place;
    std::shared_ptr<void> server;  ///< of cluster::async_serve(); destroyed before the node stops

    virtual void apply(machine_command command, duration timeout, call_ptr<machine_answer> pending) = 0;
    virtual void read(read_kind kind, machine_reader reader, duration timeout, call_ptr<> pending,
                      lockstep::detail::wait_terms terms) = 0;
    virtual void snapshot(call_ptr<log_index> pending) = 0;
    virtual void events(std::uint64_t cursor, call_ptr<cluster_events> pending) = 0;
    virtual void lead(call_ptr<term> pending) = 0;
    virtual void deposed(term mine, call_ptr<> pending) = 0;
    virtual cluster_status status() = 0;
    virtual cluster_metrics metrics() = 0;
    virtual lockstep::detail::cluster_overview overview() = 0;
};

/// A node that was compiled beforehand serves all machines.
#if defined(LOCKSTEP_COMPILED) || defined(LOCKSTEP_COMPILED_TLS_CLUSTER)
constexpr bool is_node_compiled = true;
#else
constexpr bool is_node_compiled = false;
#endif

/// Defined in make_cluster.hpp. `TakesStores` is that of machine_node.
template <class Policies, bool TakesStores = true>
made_node make_cluster(asio_runtime& rt, report_handler reports, const cluster_options& options,
                       const machine_kind& kind);

}  // namespace lockstep::embed
