// posix_file_system: has the kernel write a file's cached pages again, after a failed sync has marked them clean.
//
// To read the bytes and write them back would undo a write that another program makes in between. A write fault on a
// shared mapping dirties a page without storing anything, and the file keeps its inode, its links and its writers.
#pragma once

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <fcntl.h>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <string>
#include <vector>

namespace lockstep::os {
namespace detail {

/// MADV_POPULATE_WRITE, which exists since Linux 5.14 but is missing in older headers. Unlike a store, it raises no
/// SIGBUS if the file is truncated meanwhile.
inline constexpr int populate_write = 23;

/// Opens the file of `fd` for writing. If it is read-only, as git's objects are, its owner may write for that moment.
inline descriptor reopen_for_writing(int fd, const std::string& path) {
    const auto reopen = [&path] { return descriptor(::open(path.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC)); };
    if (descriptor opened = reopen(); opened || errno != EACCES) return opened;
    struct stat before{}, after{};
    // chmod may drop the set-group-ID bit for good.
    if (::fstat(fd, &before) != 0 || (before.st_mode & S_ISGID) != 0) return {};
    if (::fchmod(fd, before.st_mode | S_IWUSR) != 0) return {};
    descriptor opened = reopen();
    const bool has_users_mode = ::fstat(fd, &after) == 0 && after.st_mode != (before.st_mode | S_IWUSR);
    if (!has_users_mode) (void)::fchmod(fd, before.st_mode);
    return opened;
}

/// No file can be opened for writing while a program such as Samba has a lease on it. The first attempt asks that
/// program to give the lease up. A blocking open could take 45 s, so this waits for one second.
inline descriptor reopen_after_lease(int fd, const std::string& path) {
    constexpr int pause_ms = 10, pauses_max = 100;
    for (int pauses = 0;; ++pauses) {
        if (descriptor opened = reopen_for_writing(fd, path); opened || errno != EWOULDBLOCK || pauses == pauses_max)
            return opened;
        (void)::poll(nullptr, 0, pause_ms);
    }
}

/// Leaves out the pages that are not cached: whatever the disk has for them is what a read returns.
inline void dirty_cached_pages(int fd, off_t from, std::size_t bytes, std::size_t page_bytes) {
    void* const mapped = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, from);
    if (mapped == MAP_FAILED) return;
    std::vector<unsigned char> cached((bytes + page_bytes - 1) / page_bytes);
    if (::mincore(mapped, bytes, cached.data()) != 0) std::ranges::fill(cached, 1);
    for (std::size_t page = 0; page != cached.size(); ++page)
        if ((cached[page] & 1) != 0)
            (void)::madvise(static_cast<std::byte*>(mapped) + page * page_bytes, page_bytes, populate_write);
    (void)::munmap(mapped, bytes);
}

/// Leaves out the holes, for which a write fault would allocate blocks.
inline void dirty_cached_data(int fd) {
    constexpr off_t mapped_bytes_max = off_t{64} << 20;
    const off_t page_bytes = ::sysconf(_SC_PAGESIZE);
    const off_t size = ::lseek(fd, 0, SEEK_END);  // a program that appends must not prolong this
    for (off_t data = ::lseek(fd, 0, SEEK_DATA); data >= 0 && data < size;) {
        const off_t from = data - data % page_bytes;
        const off_t to = std::min(::lseek(fd, data, SEEK_HOLE), from + mapped_bytes_max);
        if (to <= data) return;
        dirty_cached_pages(fd, from, static_cast<std::size_t>(to - from), static_cast<std::size_t>(page_bytes));
        data = ::lseek(fd, to, SEEK_DATA);
    }
}

}  // namespace detail

LOCKSTEP_DECL void posix_file_system::dirty_again(const file& f) {
    const std::string path = "/proc/self/fd/" + std::to_string(f.native_handle());
    const descriptor writable = detail::reopen_after_lease(f.native_handle(), path);
    if (!writable) return;
    const descriptor events(::inotify_init1(IN_CLOEXEC));
    const bool is_watched = events && ::inotify_add_watch(events.get(), path.c_str(), IN_MODIFY | IN_ATTRIB) >= 0;
    struct stat before{};
    const bool knows_mtime = ::fstat(writable.get(), &before) == 0;

    detail::dirty_cached_data(writable.get());

    // The faults have set the mtime, and caused no event. After an event, the new mtime stands for a program's edit.
    // Only the owner and root may set it back. The new ctime just makes the next scan compare the bytes.
    pollfd changed{events.get(), POLLIN, 0};
    if (!is_watched || !knows_mtime || ::poll(&changed, 1, 0) != 0) return;
    const timespec times[] = {{0, UTIME_OMIT}, before.st_mtim};
    (void)::futimens(writable.get(), times);
}

}  // namespace lockstep::os
