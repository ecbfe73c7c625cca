// Counts the system calls of this process that make data durable.
#pragma once

#include <cstdint>

namespace bench {

/// The calls of fsync() and fdatasync() so far, and the writes to files that were opened with O_DSYNC.
std::uint64_t syncs();

}  // namespace bench
