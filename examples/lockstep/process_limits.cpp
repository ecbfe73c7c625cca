#include "process_limits.hpp"

#include <algorithm>

#include <sys/resource.h>

namespace program {

void use_process_limits(lockstep::node_options& node) {
    rlimit files{};
    // The default soft limit protects programs that use select(), which fails beyond 1024 files. We can raise it.
    if (::getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < files.rlim_max) {
        files.rlim_cur = files.rlim_max;
        (void)::setrlimit(RLIMIT_NOFILE, &files);
    }
    rlimit size{};
    constexpr std::uint64_t least = 1 << 20;
    if (::getrlimit(RLIMIT_FSIZE, &size) == 0 && size.rlim_cur != RLIM_INFINITY)
        node.pack_bytes = std::clamp<std::uint64_t>(size.rlim_cur / 2, least, node.pack_bytes);
}

}  // namespace program
