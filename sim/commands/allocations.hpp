// The allocation counter, incremented by the operator new in operator_new.cpp. It stays 0 in programs
// without that file.
#pragma once

#include <cstdint>

namespace lockstep::sim::commands {

/// Allocations made by this thread.
inline thread_local std::uint64_t allocations_made = 0;

}  // namespace lockstep::sim::commands
