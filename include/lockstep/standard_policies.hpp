// The default policies of `cluster` and `shared_folder`: Linux, TCP, inotify, a write-ahead log on disk. Start here.
// A cluster with keys needs tls_policies.hpp. examples/policies shows how to replace parts.
// Outside Linux they serve only `cluster`: see os/platform.hpp.
#pragma once

#include <lockstep/cluster/embed/fitting_policies.hpp>
#include <lockstep/cluster/embed/hosting.hpp>
#include <lockstep/default_policies.hpp>
#include <lockstep/storage/memory_log.hpp>

namespace lockstep {

/// Derive from it to replace a part: `struct mine : standard_policies { using log_storage = my_log; };`
/// This header also provides `storage::memory_log<runtime>` and `polling_watcher<runtime>`.
struct standard_policies : default_policies<handler_observer> {};

}  // namespace lockstep

// With a compiled library, cluster.hpp and shared_folder.hpp only declare their nodes. Other policies need the
// definitions, and every source that has such policies includes this header. Whichever of two headers comes second
// includes the definition, so a source with only a cluster never reads the node of a folder.
#define LOCKSTEP_HAS_POLICIES
#ifdef LOCKSTEP_HAS_CLUSTER
#include <lockstep/cluster/embed/make_cluster.hpp>
#endif
#ifdef LOCKSTEP_HAS_SHARED_FOLDER
#include <lockstep/folder/embed/make_folder.hpp>
#endif
