// Reports a test that cannot run on this machine, or that lacks data from outside the repository.
#pragma once

#include <optional>
#include <string>

/// Marks the running test as skipped; the caller then returns. The executable ends with status 77, which ctest shows as
/// "Skipped". Under LOCKSTEP_NO_SKIPS=1 the test fails instead.
void report_skip(const std::string& reason);

/// Marks the running test as skipped for lack of outside data, also under LOCKSTEP_NO_SKIPS=1. Appends "test: reason"
/// to the file that LOCKSTEP_LEFT_OUT names.
void report_left_out(const std::string& reason);

/// The directory in the environment `variable`, or else ../shared/`name` if that exists. The test fails if the
/// variable names no directory.
std::optional<std::string> outside_directory(const char* variable, const char* name);

/// The directory of other projects' test data. Without it, the test is reported as left out; the caller then returns.
std::optional<std::string> conformance_directory();
