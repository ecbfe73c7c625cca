// The one instantiation of a host with keys, for programs that define LOCKSTEP_COMPILED_TLS_HOST.
#pragma once

#include <lockstep/cluster/groups/embed/make_host.hpp>
#include <lockstep/tls_policies.hpp>

namespace lockstep::embed {

template made_node make_host<tls_policies>(asio_runtime&, report_handler, const group_host_options&);

}  // namespace lockstep::embed
