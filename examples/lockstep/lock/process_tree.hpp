// The ancestors and the descendants of this process, from /proc. Both lists are empty without it.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace program {

std::vector<::pid_t> own_ancestors();
/// Parents come before their children. Leaves out the processes in `spared`, and their descendants.
std::vector<::pid_t> own_descendants(const std::vector<::pid_t>& spared = {});
/// As `ps` shows it. Empty if the process is gone.
std::string process_name(::pid_t process);
/// Needs no /proc. A subreaper without children has no descendants.
bool has_children() noexcept;

}  // namespace program
