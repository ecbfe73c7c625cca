// The one instantiation of a cluster's node and log reader, for programs that define LOCKSTEP_COMPILED_TLS_CLUSTER.
#pragma once

#include <lockstep/cluster/embed/make_cluster.hpp>
#include <lockstep/cluster/embed/real_log_replays.hpp>
#include <lockstep/cluster/groups/embed/directory_check.hpp>
#include <lockstep/tls_policies.hpp>

namespace lockstep::embed {

template made_node make_cluster<tls_policies>(asio_runtime&, report_handler, const cluster_options&,
                                              const machine_kind&);

}  // namespace lockstep::embed

template std::unique_ptr<lockstep::detail::log_replays> lockstep::detail::open_log_replays(const std::string&,
                                                                                           machine_kind);
template std::optional<std::string> lockstep::detail::find_start_failure(const std::string&, std::optional<group_id>,
                                                                         const machine_kind&);
