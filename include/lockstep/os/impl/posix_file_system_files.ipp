// posix_file_system: files and locks.
#pragma once

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <poll.h>
#include <signal.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <unistd.h>

namespace lockstep::os {

namespace detail {

inline constexpr struct ::flock whole_file{F_WRLCK, SEEK_SET, 0, 0, 0};

/// Reads only the inode number, or sets errno. Once a file's times were read, Linux 6.13 and later give its next write
/// a new timestamp. That dirties the inode, and slows down a log that is checked after each write.
inline bool read_inode(int dir, const char* name, int flags, std::uint64_t& inode) noexcept {
    struct ::statx brief{};
    if (::statx(dir, name, flags, STATX_INO, &brief) == 0 && (brief.stx_mask & STATX_INO) != 0) {
        inode = brief.stx_ino;
        return true;
    }
    struct ::stat whole{};  // a sandbox may forbid statx
    if (::fstatat(dir, name, &whole, flags) != 0) return false;
    inode = whole.st_ino;
    return true;
}

}  // namespace detail

LOCKSTEP_DECL result<file_status> posix_file_system::status(const file& f) {
    return detail::status_of(f.native_handle(), "");
}

LOCKSTEP_DECL result<std::uint64_t> posix_file_system::next_data(const file& f, std::uint64_t at) {
    if (at > detail::offset_max) return make_error_code(errc::invalid_argument);
    const off_t next = ::lseek(f.native_handle(), static_cast<off_t>(at), SEEK_DATA);
    if (next < 0 && errno != ENXIO)
        return errno == EINVAL ? result<std::uint64_t>(at) : result<std::uint64_t>(file_error(errno));
    if (next == static_cast<off_t>(at)) return at;
    // ZFS before 2.2.2 may report a hole where data was just written.
    constexpr std::uint32_t zfs = 0x2fc12fc1;
    struct statfs found{};
    if (::fstatfs(f.native_handle(), &found) != 0 || static_cast<std::uint32_t>(found.f_type) == zfs) return at;
    return next < 0 ? detail::offset_max : static_cast<std::uint64_t>(next);
}

LOCKSTEP_DECL result<> posix_file_system::clone(const file& from, file& to) {
    if (!to.is_writable()) return make_error_code(errc::permission_denied);
    constexpr auto request = _IOW(0x94, 9, int);  // FICLONE; linux/fs.h conflicts with sys/mount.h
    const auto share = [&] { return ::ioctl(to.native_handle(), request, from.native_handle()); };
    if (detail::retry_interrupted(share) == 0) return {};
    return errno == ENOTTY || errno == EINVAL ? make_error_code(errc::unsupported) : file_error(errno);
}

LOCKSTEP_DECL result<> posix_file_system::write_direct(file& f, std::uint64_t at, byte_view in) {
    const int fd = f.native_handle();
    const int flags = ::fcntl(fd, F_GETFL);
    if (flags < 0 || ::fcntl(fd, F_SETFL, flags | O_DIRECT) != 0) return make_error_code(errc::unsupported);
    const result<> written = write_at(f, at, in);
    if (::fcntl(fd, F_SETFL, flags) != 0) return file_error(errno);
    return written.error() == errc::invalid_argument ? make_error_code(errc::unsupported) : written;
}

LOCKSTEP_DECL result<posix_file_system::file> posix_file_system::open_synchronous(const directory& dir,
                                                                                  std::string_view name) {
    const detail::c_name n(name);
    if (!n) return n.error();
    // FUSE sends no fsync after a direct write, and its server may ignore O_DSYNC.
    if (!detail::sharing_of(dir.native_handle()).empty()) return make_error_code(errc::unsupported);
    constexpr int flags = O_RDWR | O_DIRECT | O_DSYNC | detail::file_flags;
    descriptor fd(detail::retry_interrupted([&] { return ::openat(dir.native_handle(), n.get(), flags); }));
    if (!fd) return errno == EINVAL ? make_error_code(errc::unsupported) : file_error(errno);
    return adopt_file(std::move(fd));
}

LOCKSTEP_DECL result<> posix_file_system::allocate(file& f, std::uint64_t size) {
    const auto length = static_cast<off_t>(size);
    return detail::done(detail::retry_interrupted([&] { return ::fallocate(f.native_handle(), 0, 0, length); }));
}

LOCKSTEP_DECL result<bool> posix_file_system::has_writers(const file& f) {
    // in_place_error is needed because an error code would otherwise convert to the bool value.
    const auto failed = [](error_code error) { return result<bool>(boost::system::in_place_error, error); };
    // A writable descriptor would count as a writer itself.
    if (f.is_writable()) return failed(errc::unsupported);
    const int fd = f.native_handle();
    // If another process opens the file for writing during the lease, the kernel sends a signal. SIGURG is ignored by
    // default; SIGIO would end the process.
    if (::fcntl(fd, F_SETSIG, SIGURG) != 0) return failed(errc::unsupported);
    if (::fcntl(fd, F_SETLEASE, F_RDLCK) == 0) {
        ::fcntl(fd, F_SETLEASE, F_UNLCK);
        // On a shared file system, a lease misses writers on other machines. FUSE also misses local writers that opened
        // another hard link.
        if (!detail::sharing_of(fd).empty()) return failed(errc::unsupported);
        return false;
    }
    const int refusal = errno;
    return detail::writers_after_refusal(refusal, refusal == EAGAIN ? detail::sharing_of(fd) : std::string_view{});
}

LOCKSTEP_DECL result<bool> posix_file_system::is_open_elsewhere(const file& f) {
    const int fd = f.native_handle();
    if (detail::sharing_of(fd).empty() && ::fcntl(fd, F_SETSIG, SIGURG) == 0) {  // as in has_writers()
        if (::fcntl(fd, F_SETLEASE, F_WRLCK) == 0) {
            ::fcntl(fd, F_SETLEASE, F_UNLCK);
            return false;
        }
        if (errno == EAGAIN) return true;
    }
    return {boost::system::in_place_error, make_error_code(errc::unsupported)};
}

LOCKSTEP_DECL void posix_file_system::release_cache(const file& f, std::uint64_t at, std::uint64_t bytes) {
    if (bytes == 0) return;  // the kernel would take that for the rest of the file
    (void)::posix_fadvise(f.native_handle(), static_cast<off_t>(at), static_cast<off_t>(bytes), POSIX_FADV_DONTNEED);
}

LOCKSTEP_DECL result<posix_file_system::write_watch> posix_file_system::watch_writes(const directory& dir,
                                                                                     std::string_view name) {
    auto opened = open_file(dir, name, open_mode::read, 0);
    if (!opened) return opened.error();
    const std::string path = "/proc/self/fd/" + std::to_string(opened->native_handle());
    descriptor events(::inotify_init1(IN_CLOEXEC));
    // A write through a mapping causes only the second event.
    if (!events || ::inotify_add_watch(events.get(), path.c_str(), IN_MODIFY | IN_CLOSE_WRITE) < 0)
        return file_error(errno);
    return write_watch{std::move(*opened), std::move(events)};
}

LOCKSTEP_DECL result<> posix_file_system::wait_for_tick_after(std::int64_t ctime_ns) const {
    constexpr std::int64_t millisecond_ns = 1'000'000;
    constexpr int waits_max = 25;  // a tick takes 10 ms at most, but the clock may have been set back
    if (ctime_ns % millisecond_ns == 0) return make_error_code(errc::unsupported);
    for (int waits = 0; clock_ns() - millisecond_ns <= ctime_ns; ++waits) {
        if (waits == waits_max) return make_error_code(errc::unsupported);
        ::poll(nullptr, 0, 1);
    }
    return {};
}

LOCKSTEP_DECL result<file_status> posix_file_system::unwritten_status(const write_watch& watch) {
    const auto before = status(watch.watched);
    if (!before) return before.error();
    LOCKSTEP_TRY(wait_for_tick_after(before->ctime_ns));
    // Writers come first: the kernel queues the event of a close before it stops counting that writer.
    const auto writers = has_writers(watch.watched);
    if (!writers) return writers.error();
    pollfd events{watch.events.get(), POLLIN, 0};
    if (*writers || ::poll(&events, 1, 0) != 0 || status(watch.watched) != before) return make_error_code(errc::busy);
    return *before;
}

LOCKSTEP_DECL std::uint32_t posix_file_system::generation(const file& f) const {
    constexpr auto get_version = _IOR('v', 1, long);  // FS_IOC_GETVERSION; linux/fs.h conflicts with sys/mount.h
    std::array<std::uint32_t, 2> number{};            // the request announces a long, but file systems write an int
    return ::ioctl(f.native_handle(), get_version, number.data()) == 0 ? number[0] : 0;
}

LOCKSTEP_DECL result<posix_file_system::lock> posix_file_system::lock_file(const directory& dir,
                                                                           std::string_view name) {
    auto held = portable_file_system::lock_file(dir, name);
    // A second lock, which is_locked() can query without taking it. Some file systems do not support it.
    struct ::flock whole = detail::whole_file;
    if (held) (void)::fcntl(held->native_handle(), F_OFD_SETLK, &whole);
    return held;
}

LOCKSTEP_DECL bool posix_file_system::is_locked(const directory& dir, std::string_view name) {
    const auto opened = open_file(dir, name, open_mode::read, 0);
    struct ::flock whole = detail::whole_file;
    return opened && ::fcntl(opened->native_handle(), F_OFD_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
}

LOCKSTEP_DECL bool posix_file_system::has_lost_name(const directory& dir, std::string_view name, const file& opened) {
    std::uint64_t named = 0;
    if (!detail::read_inode(dir.native_handle(), std::string(name).c_str(), AT_SYMLINK_NOFOLLOW, named))
        return errno == ENOENT;
    if (named == opened.inode_) return false;
    std::uint64_t held = 0;  // some file systems renumber an open file
    return detail::read_inode(opened.native_handle(), "", AT_EMPTY_PATH, held) && held != named;
}

}  // namespace lockstep::os
