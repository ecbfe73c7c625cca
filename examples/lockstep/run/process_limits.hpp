// Adapts the process and its node to the limits that the system sets (ulimit, capabilities).
#pragma once

#include <lockstep/folder/node/options.hpp>

namespace program {

/// Raises the limit of open files to its maximum, and keeps the files of the chunk store below the limit of file sizes.
/// Lets all threads share one heap, in which malloc keeps some freed memory. If memory runs out, the process ends with
/// one line and status 1. Call it before any thread starts.
void use_process_limits(lockstep::node_options& node);

/// Whether the process has CAP_LEASE, without which the kernel does not say if another user's file is open.
bool may_lease_all_files();

}  // namespace program
