// Recognises directories that are mount points on some machine. Users on all machines edit inside these directories,
// but never move or remove them.
#pragma once

#include <string_view>

namespace lockstep::sim {

inline constexpr std::string_view mount_prefix = "disk";
inline bool is_mount_point(std::string_view path) { return path.substr(path.rfind('/') + 1).starts_with(mount_prefix); }

}  // namespace lockstep::sim
