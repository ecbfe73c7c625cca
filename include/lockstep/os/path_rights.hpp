// Asks who owns a path, and what this process may do with it. Blocking.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/os/file_error.hpp>

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <string>

namespace lockstep::os {

using user_number = ::uid_t;

inline user_number this_user() noexcept { return ::geteuid(); }
/// Empty if the system knows no such user.
inline std::string home_of(user_number user) {
    const ::passwd* const account = ::getpwuid(user);
    return account != nullptr && account->pw_dir != nullptr ? account->pw_dir : "";
}

enum class path_use : std::uint8_t { see = F_OK, read = R_OK, write = W_OK };

/// Counts the capabilities of a service, which access() would ignore.
inline bool may_use(const std::string& path, path_use use) {
    return ::faccessat(AT_FDCWD, path.c_str(), static_cast<int>(use), AT_EACCESS) == 0;
}
/// False for a path that does not exist.
inline bool is_denied(const std::string& path, path_use use) { return !may_use(path, use) && errno == EACCES; }

struct path_rights {
    user_number owner = 0;
    std::uint32_t mode = 0;
};

/// Does not follow a link at the end of `path`.
inline result<path_rights> rights_of(const std::string& path) {
    struct ::stat found{};
    if (::lstat(path.c_str(), &found) != 0) return file_error(errno);
    return path_rights{found.st_uid, found.st_mode};
}
inline result<path_rights> rights_of(int descriptor) {
    struct ::stat found{};
    if (::fstat(descriptor, &found) != 0) return file_error(errno);
    return path_rights{found.st_uid, found.st_mode};
}

}  // namespace lockstep::os
