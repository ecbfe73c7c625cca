// Opens a directory by a path that no other user can have redirected. See docs/operating/security.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/os/descriptor.hpp>

#include <sys/types.h>
#include <unistd.h>

#include <string>

namespace lockstep::os {

inline bool is_self_or_root(::uid_t user) noexcept { return user == 0 || user == ::geteuid(); }

struct trusted_path_options {
    bool creates = false;  ///< makes missing directories, like `mkdir -p`
    /// No link in or below this directory is followed: a node makes links there for the users of other machines.
    std::string replicated{};
};

/// Resolves `path` name by name, and returns an O_PATH descriptor of the directory. Follows a link only if it belongs to
/// this user or root, and if no other user could have renamed it. Any other link gives errc::foreign_link. Blocking.
LOCKSTEP_DECL result<descriptor> open_trusted_path(const std::string& path, const trusted_path_options& options = {});

}  // namespace lockstep::os

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/trusted_path.ipp>
#endif
