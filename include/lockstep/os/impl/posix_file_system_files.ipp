// posix_file_system: files and locks.
#pragma once

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <signal.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <climits>
#include <cstdlib>
#include <limits>

namespace lockstep::os {

namespace detail {

inline constexpr std::uint64_t offset_max = static_cast<std::uint64_t>(std::numeric_limits<off_t>::max());
/// The most that Linux reads or writes in one call.
inline constexpr std::size_t transfer_max = 0x7ffff000;

/// O_NONBLOCK prevents waiting when a FIFO or a file with a lease is opened.
inline constexpr int file_flags = O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;

inline constexpr struct ::flock whole_file { F_WRLCK, SEEK_SET, 0, 0, 0 };

/// Opens an existing file or creates it. Sets `created` if it is new.
inline int open_or_create(int dir, const char* name, bool& created) noexcept {
    // Other programs may create and remove the file between the two calls, but not many times in a row.
    constexpr int attempts = 64;
    for (int i = 0; i < attempts; ++i) {
        created = true;
        int fd = retry_interrupted([&] { return ::openat(dir, name, O_RDWR | O_CREAT | O_EXCL | file_flags, 0600); });
        if (fd >= 0 || errno != EEXIST) return fd;
        created = false;
        fd = retry_interrupted([&] { return ::openat(dir, name, O_RDWR | file_flags); });
        if (fd >= 0 || errno != ENOENT) return fd;
    }
    return -1;
}

/// Reads only the inode number, or sets errno. Once a file's times were read, Linux 6.13 and later give its next write
/// a new timestamp. That dirties the inode, and slows down a log that is checked after each write.
inline bool read_inode(int dir, const char* name, int flags, std::uint64_t& inode) noexcept {
    struct ::statx brief {};
    if (::statx(dir, name, flags, STATX_INO, &brief) == 0 && (brief.stx_mask & STATX_INO) != 0) {
        inode = brief.stx_ino;
        return true;
    }
    struct ::stat whole {};  // a sandbox may forbid statx
    if (::fstatat(dir, name, &whole, flags) != 0) return false;
    inode = whole.st_ino;
    return true;
}

}  // namespace detail

LOCKSTEP_DECL result<posix_file_system::file> posix_file_system::open_file(const directory& dir, std::string_view name,
                                                                           open_mode how, std::uint32_t mode) {
    const detail::c_name n(name);
    if (!n) return n.error();
    const int at = dir.native_handle();
    bool created = false;
    descriptor fd;
    switch (how) {
        case open_mode::read:
            fd.reset(detail::retry_interrupted([&] { return ::openat(at, n.get(), O_RDONLY | detail::file_flags); }));
            break;
        case open_mode::read_write:
            fd.reset(detail::retry_interrupted([&] { return ::openat(at, n.get(), O_RDWR | detail::file_flags); }));
            break;
        case open_mode::create_new:
            fd.reset(detail::retry_interrupted(
                [&] { return ::openat(at, n.get(), O_RDWR | O_CREAT | O_EXCL | detail::file_flags, 0600); }));
            created = true;
            break;
        case open_mode::create_or_open: fd.reset(detail::open_or_create(at, n.get(), created)); break;
    }
    if (!fd) return file_error(errno);
    if (created) {
        const auto set = detail::set_permissions(fd.get(), mode);
        if (set) return file(std::move(fd), true);
        ::unlinkat(at, n.get(), 0);
        return set.error();
    }
    struct stat found {};
    if (::fstat(fd.get(), &found) != 0) return file_error(errno);
    if (S_ISDIR(found.st_mode)) return make_error_code(errc::is_a_directory);
    if (!S_ISREG(found.st_mode)) return make_error_code(errc::unsupported);
    return file(std::move(fd), how != open_mode::read);
}

LOCKSTEP_DECL result<file_status> posix_file_system::status(const file& f) {
    return detail::status_of(f.native_handle(), "");
}

LOCKSTEP_DECL result<std::size_t> posix_file_system::read_at(const file& f, std::uint64_t at,
                                                             std::span<std::byte> out) {
    if (at > detail::offset_max || out.size() > detail::offset_max - at) return make_error_code(errc::invalid_argument);
    std::size_t read = 0;
    while (read < out.size()) {
        const std::size_t most = std::min(out.size() - read, detail::transfer_max);
        const ssize_t n = detail::retry_interrupted(
            [&] { return ::pread(f.native_handle(), out.data() + read, most, static_cast<off_t>(at + read)); });
        if (n < 0) return file_error(errno);
        if (n == 0) break;
        read += static_cast<std::size_t>(n);
    }
    return read;
}

LOCKSTEP_DECL result<std::uint64_t> posix_file_system::next_data(const file& f, std::uint64_t at) {
    if (at > detail::offset_max) return make_error_code(errc::invalid_argument);
    const off_t next = ::lseek(f.native_handle(), static_cast<off_t>(at), SEEK_DATA);
    if (next < 0 && errno != ENXIO)
        return errno == EINVAL ? result<std::uint64_t>(at) : result<std::uint64_t>(file_error(errno));
    if (next == static_cast<off_t>(at)) return at;
    // ZFS before 2.2.2 may report a hole where data was just written.
    constexpr std::uint32_t zfs = 0x2fc12fc1;
    struct statfs found {};
    if (::fstatfs(f.native_handle(), &found) != 0 || static_cast<std::uint32_t>(found.f_type) == zfs) return at;
    return next < 0 ? detail::offset_max : static_cast<std::uint64_t>(next);
}

LOCKSTEP_DECL result<> posix_file_system::write_at(file& f, std::uint64_t at, byte_view in) {
    if (at > detail::offset_max || in.size() > detail::offset_max - at) return make_error_code(errc::invalid_argument);
    if (!f.writable_) return make_error_code(errc::permission_denied);
    std::size_t written = 0;
    while (written < in.size()) {
        const std::size_t most = std::min(in.size() - written, detail::transfer_max);
        const ssize_t n = detail::retry_interrupted(
            [&] { return ::pwrite(f.native_handle(), in.data() + written, most, static_cast<off_t>(at + written)); });
        if (n < 0) return file_error(errno);
        if (n == 0) return make_error_code(errc::io_error);
        written += static_cast<std::size_t>(n);
    }
    return {};
}

LOCKSTEP_DECL result<> posix_file_system::clone(const file& from, file& to) {
    if (!to.writable_) return make_error_code(errc::permission_denied);
    constexpr auto request = _IOW(0x94, 9, int);  // FICLONE; linux/fs.h conflicts with sys/mount.h
    const auto share = [&] { return ::ioctl(to.native_handle(), request, from.native_handle()); };
    if (detail::retry_interrupted(share) == 0) return {};
    return errno == ENOTTY || errno == EINVAL ? make_error_code(errc::unsupported) : file_error(errno);
}

LOCKSTEP_DECL result<> posix_file_system::resize(file& f, std::uint64_t size) {
    if (size > detail::offset_max) return make_error_code(errc::invalid_argument);
    if (!f.writable_) return make_error_code(errc::permission_denied);
    return detail::done(
        detail::retry_interrupted([&] { return ::ftruncate(f.native_handle(), static_cast<off_t>(size)); }));
}

LOCKSTEP_DECL result<> posix_file_system::write_direct(file& f, std::uint64_t at, byte_view in) {
    const int fd = f.native_handle();
    const int flags = ::fcntl(fd, F_GETFL);
    if (flags < 0 || ::fcntl(fd, F_SETFL, flags | O_DIRECT) != 0) return make_error_code(errc::unsupported);
    const result<> written = write_at(f, at, in);
    if (::fcntl(fd, F_SETFL, flags) != 0) return file_error(errno);
    return written.error() == errc::invalid_argument ? make_error_code(errc::unsupported) : written;
}

LOCKSTEP_DECL result<> posix_file_system::allocate(file& f, std::uint64_t size) {
    const auto length = static_cast<off_t>(size);
    return detail::done(detail::retry_interrupted([&] { return ::fallocate(f.native_handle(), 0, 0, length); }));
}

LOCKSTEP_DECL result<> posix_file_system::sync_data(file& f) {
    return detail::done(detail::retry_interrupted([&] { return ::fdatasync(f.native_handle()); }));
}

LOCKSTEP_DECL result<> posix_file_system::sync_file(file& f) {
    return detail::done(detail::retry_interrupted([&] { return ::fsync(f.native_handle()); }));
}

LOCKSTEP_DECL result<> posix_file_system::set_mode(file& f, std::uint32_t mode) {
    return detail::set_permissions(f.native_handle(), mode);
}

LOCKSTEP_DECL result<> posix_file_system::set_mtime(file& f, std::int64_t ns) {
    const int fd = f.native_handle();
    return detail::set_modified(
        ns, [fd](const timespec* times) { return ::futimens(fd, times); },
        [fd](struct stat& found) { return ::fstat(fd, &found); });
}

LOCKSTEP_DECL result<bool> posix_file_system::has_writers(const file& f) {
    // in_place_error is needed because an error code would otherwise convert to the bool value.
    const auto failed = [](error_code error) { return result<bool>(boost::system::in_place_error, error); };
    // A writable descriptor would count as a writer itself.
    if (f.writable_) return failed(errc::unsupported);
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

LOCKSTEP_DECL std::uint32_t posix_file_system::generation(const file& f) const {
    constexpr auto get_version = _IOR('v', 1, long);  // FS_IOC_GETVERSION; linux/fs.h conflicts with sys/mount.h
    std::array<std::uint32_t, 2> number{};            // the request announces a long, but file systems write an int
    return ::ioctl(f.native_handle(), get_version, number.data()) == 0 ? number[0] : 0;
}

LOCKSTEP_DECL result<posix_file_system::lock> posix_file_system::lock_file(const directory& dir,
                                                                           std::string_view name) {
    auto opened = open_file(dir, name, open_mode::create_or_open, 0600);
    if (!opened) return opened.error();
    if (detail::retry_interrupted([&] { return ::flock(opened->native_handle(), LOCK_EX | LOCK_NB); }) != 0)
        return file_error(errno);
    // A second lock, which is_locked() can query without taking it. Some file systems do not support it.
    struct ::flock whole = detail::whole_file;
    (void)::fcntl(opened->native_handle(), F_OFD_SETLK, &whole);
    return lock(std::move(opened->fd_));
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
    std::uint64_t held = 0;
    return detail::read_inode(opened.native_handle(), "", AT_EMPTY_PATH, held) && held != named;
}

LOCKSTEP_DECL result<std::string> posix_file_system::absolute_path(const std::string& native_path) {
    std::string path(PATH_MAX, '\0');
    if (::realpath(native_path.c_str(), path.data()) == nullptr) return file_error(errno);
    path.resize(path.find('\0'));
    return path;
}

}  // namespace lockstep::os
