// Reports a test that cannot run on this machine.
#pragma once

#include <string>

/// Marks the running test as skipped; the caller then returns. The executable ends with status 77, which ctest shows as
/// "Skipped". Under LOCKSTEP_NO_SKIPS=1 the test fails instead.
void report_skip(const std::string& reason);
