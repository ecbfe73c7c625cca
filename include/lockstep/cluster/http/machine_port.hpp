// Opens the HTTP server of a cluster_port.
//
// Its body is not in src.hpp, because it takes long to compile, and needs Boost.JSON. A program that defines
// LOCKSTEP_COMPILED_CLUSTER_PORT compiles impl/machine_port.ipp once, as lockstep::compiled_cluster_port does.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/cluster/embed/hosted_cluster.hpp>

#include <cstdint>
#include <string>
#include <vector>

#ifdef LOCKSTEP_COMPILED_CLUSTER_PORT
#define LOCKSTEP_PORT_DECL
#else
#define LOCKSTEP_PORT_DECL inline
#endif

namespace lockstep::detail {

/// Takes the fields of a cluster_port. Returns the TCP port, or 0 without an `address`. The node then owns the server.
LOCKSTEP_PORT_DECL result<std::uint16_t> open_machine_port(embed::hosted_cluster& node, const std::string& address,
                                                           bool insecure, const std::vector<std::string>& hosts);

}  // namespace lockstep::detail

#ifndef LOCKSTEP_COMPILED_CLUSTER_PORT
#include <lockstep/cluster/http/impl/machine_port.ipp>
#endif
