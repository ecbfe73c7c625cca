#include "process_limits.hpp"

#include <boost/system/system_error.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <system_error>

#include <linux/capability.h>
#include <malloc.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace program {
namespace {

std::terminate_handler default_terminate = nullptr;

/// Ends the process at once. The node's disk is made to survive that at any moment.
[[noreturn]] void end_with(const char* line) {
    std::fputs(line, stderr);
    std::_Exit(1);
}

/// Explains an uncaught exception of any thread, if a lack of memory caused it.
[[noreturn]] void explain_termination() {
    constexpr const char* no_thread =
        "lockstep: cannot start a thread: out of memory (see ulimit -v), or too many processes (see ulimit -u)\n";
    try {
        if (const auto uncaught = std::current_exception()) std::rethrow_exception(uncaught);
    } catch (const std::bad_alloc&) {
        end_with("lockstep: out of memory (see ulimit -v and ulimit -d)\n");
    } catch (const std::system_error& error) {
        if (error.code() == std::errc::resource_unavailable_try_again) end_with(no_thread);
    } catch (const boost::system::system_error& error) {  // from the thread that resolves names
        if (error.code() == boost::system::errc::resource_unavailable_try_again) end_with(no_thread);
    } catch (...) {  // default_terminate prints it
    }
    default_terminate();
    std::abort();
}

/// glibc would give each thread an arena of its own. Each reserves 64 MiB of addresses, and keeps as much free memory.
void share_one_arena() {
#ifdef M_ARENA_MAX
    ::mallopt(M_ARENA_MAX, 1);
#endif
}

/// Chunks travel in buffers of a megabyte. By default, glibc returns these to the kernel so eagerly that page faults
/// take a tenth of the processor time of a transfer.
void reuse_large_buffers() {
#if defined(M_MMAP_THRESHOLD) && defined(M_TRIM_THRESHOLD)
    constexpr int buffer_bytes_max = 8 << 20;  // a larger one gets a mapping of its own
    constexpr int spare_bytes_max = 16 << 20;
    ::mallopt(M_MMAP_THRESHOLD, buffer_bytes_max);
    ::mallopt(M_TRIM_THRESHOLD, spare_bytes_max);
#endif
}

}  // namespace

void use_process_limits(lockstep::node_options& node) {
    default_terminate = std::set_terminate(explain_termination);
    share_one_arena();
    reuse_large_buffers();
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

bool may_lease_all_files() {
    ::__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    std::array<::__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> held{};
    return ::syscall(SYS_capget, &header, held.data()) == 0 && (held[0].effective & CAP_TO_MASK(CAP_LEASE)) != 0;
}

}  // namespace program
