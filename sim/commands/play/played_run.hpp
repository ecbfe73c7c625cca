// The work of the playground's child process: it parses a scenario, runs it, and prints the trace.
#pragma once

#include <sys/types.h>

#include <string>

namespace lockstep::sim::commands {

/// Writes the trace to the descriptor `output`, and exits with 0. Or writes one line about the scenario's mistake, and
/// exits with 1. Closes the other inherited descriptors first, and ends with `parent`.
[[noreturn]] void play_and_exit(std::string source, int output, pid_t parent) noexcept;

}  // namespace lockstep::sim::commands
