// `lockstep lock`: runs a program under a lock of the cluster. See docs/operating/scripts.md.
#pragma once

#include "../command_line.hpp"
#include "../commands.hpp"

namespace program {

// Exit statuses.
constexpr int lock_not_taken = 75;
constexpr int lock_not_kept = 76;

int lock_command(const command_line& line, const node_target& node);
int unlock_command(const command_line& line, const node_target& node);

}  // namespace program
