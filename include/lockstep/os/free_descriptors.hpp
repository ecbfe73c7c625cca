// Estimates how many more files this process may open.
#pragma once

#include <cerrno>
#include <cstddef>
#include <limits>

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

namespace lockstep::detail {

/// A new descriptor gets the lowest free number, so all below it are in use. A gap makes the estimate too high.
inline std::size_t estimate_free_descriptors() noexcept {
    constexpr std::size_t unknown = std::numeric_limits<std::size_t>::max();
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return unknown;
    const int lowest = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (lowest < 0) return errno == EMFILE || errno == ENFILE ? 0 : unknown;
    ::close(lowest);
    return static_cast<std::size_t>(limit.rlim_cur) - static_cast<std::size_t>(lowest);
}

}  // namespace lockstep::detail
