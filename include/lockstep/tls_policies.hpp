// The parts of standard_policies with encrypted links, for a `cluster` or a `shared_folder` with keys.
// A program that uses them links lockstep::tls.
#pragma once

#include <lockstep/cluster/embed/hosting.hpp>
#include <lockstep/default_tls_policies.hpp>

// It brings the definitions of the nodes, which policies that derive from these need.
#if !defined(LOCKSTEP_COMPILED_TLS_CLUSTER) && !defined(LOCKSTEP_COMPILED_TLS_FOLDER)
#include <lockstep/standard_policies.hpp>
#endif

namespace lockstep {

/// Such a node runs in clusters with keys, and in open ones.
struct tls_policies : default_tls_policies<handler_observer> {};

}  // namespace lockstep
