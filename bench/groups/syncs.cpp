// These definitions take the place of the C library's, so both sides of a comparison are counted in the same way.
#include "syncs.hpp"

#include <atomic>

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace {
std::atomic<std::uint64_t> count = 0;
}

std::uint64_t bench::syncs() { return count; }

extern "C" int fsync(int fd) {
    ++count;
    return static_cast<int>(::syscall(SYS_fsync, fd));
}

extern "C" int fdatasync(int fd) {
    ++count;
    return static_cast<int>(::syscall(SYS_fdatasync, fd));
}

extern "C" ssize_t pwrite(int fd, const void* bytes, size_t size, off_t at) {
    if ((::fcntl(fd, F_GETFL) & O_DSYNC) != 0) ++count;
    return ::syscall(SYS_pwrite64, fd, bytes, size, at);
}
