// The one instantiation of a host and of its groups, for programs that define LOCKSTEP_COMPILED_GROUPS.
#pragma once

#include <lockstep/group_host.hpp>

namespace lockstep::embed {

template made_node make_host<standard_policies>(asio_runtime&, report_handler, const group_host_options&);
template made_node make_group<group_policies>(lent_parts&, group_id, report_handler, const cluster_options&,
                                              const machine_kind&);

}  // namespace lockstep::embed
