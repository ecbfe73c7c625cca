// A shared library with hidden symbols that contains both kinds of node.
#pragma once

#include <lockstep/base/errc.hpp>

#include <string>

/// Runs a shared folder alone until a barrier has passed. Throws if that fails.
[[gnu::visibility("default")]] void pass_barrier(const std::string& directory);
/// The error with which a cluster without options fails to start.
[[gnu::visibility("default")]] lockstep::error_code start_without_options();
