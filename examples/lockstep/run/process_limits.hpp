// Adapts the process and its node to the limits that the system sets (ulimit).
#pragma once

#include <lockstep/folder/node/options.hpp>

namespace program {

/// Raises the limit of open files to its maximum, and keeps the files of the chunk store below the limit of file sizes.
/// Lets all threads share one heap, in which malloc keeps some freed memory. If memory runs out, the process ends with
/// one line and status 1. Call it before any thread starts.
void use_process_limits(lockstep::node_options& node);

}  // namespace program
