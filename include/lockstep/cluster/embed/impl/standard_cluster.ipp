// The one instantiation of a cluster's node for programs that define LOCKSTEP_COMPILED.
#pragma once

#include <lockstep/cluster/embed/make_cluster.hpp>
#include <lockstep/standard_policies.hpp>

namespace lockstep::embed {

template made_node make_cluster<standard_policies>(asio_runtime&, report_handler, const cluster_options&,
                                                   const machine_kind&);

}  // namespace lockstep::embed
