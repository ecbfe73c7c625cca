// Helpers of both real file systems, in plain POSIX: names as C strings, interrupted calls, times and syncs.
// Not for users of the library.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/os/descriptor.hpp>
#include <lockstep/os/file_error.hpp>

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <limits>
#include <string>
#include <string_view>

namespace lockstep::os::detail {

inline constexpr int directory_flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
/// O_NONBLOCK prevents waiting when a FIFO or a file with a lease is opened.
inline constexpr int file_flags = O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
inline constexpr std::size_t name_max = 255;
inline constexpr std::uint64_t offset_max = static_cast<std::uint64_t>(std::numeric_limits<off_t>::max());

/// Repeats a system call while signals interrupt it.
template <class Call>
auto retry_interrupted(Call call) {
    auto value = call();
    while (value < 0 && errno == EINTR) value = call();
    return value;
}

inline result<> done(int value) {
    if (value == 0) return {};
    return file_error(errno);
}

inline error_code check_name(std::string_view name) noexcept {
    if (name.empty() || name == "." || name == "..") return errc::invalid_argument;
    if (name.contains('/') || name.contains('\0')) return errc::invalid_argument;
    if (name.size() > name_max) return errc::name_too_long;
    return {};
}

/// A checked, NUL-terminated path component.
class c_name {
public:
    explicit c_name(std::string_view name) noexcept : error_(check_name(name)) {
        if (error_) return;
        std::memcpy(text_.data(), name.data(), name.size());
        text_[name.size()] = '\0';
    }
    explicit operator bool() const noexcept { return !error_; }
    error_code error() const noexcept { return error_; }
    const char* get() const noexcept { return text_.data(); }

private:
    std::array<char, name_max + 1> text_;
    error_code error_;
};

/// Whether the path consists of names joined by single slashes, without `.` and `..`. The kernel checks
/// the length of names.
inline bool is_relative_path(std::string_view path) noexcept {
    if (path.contains('\0')) return false;
    for (;;) {
        const std::size_t length = std::min(path.find('/'), path.size());
        const std::string_view name = path.substr(0, length);
        if (name.empty() || name == "." || name == "..") return false;
        if (length == path.size()) return true;
        path.remove_prefix(length + 1);
    }
}

inline file_type type_of_mode(std::uint32_t mode) noexcept {
    if (S_ISREG(mode)) return file_type::regular;
    if (S_ISDIR(mode)) return file_type::directory;
    if (S_ISLNK(mode)) return file_type::symlink;
    return file_type::other;
}

inline file_type type_of_item(unsigned char type) noexcept {
    if (type == DT_REG) return file_type::regular;
    if (type == DT_DIR) return file_type::directory;
    if (type == DT_LNK) return file_type::symlink;
    return file_type::other;
}

/// Converts a time to nanoseconds, or to the nearest valid value: int64 nanoseconds cover the years 1677 to 2262.
inline std::int64_t nanoseconds(std::int64_t seconds, std::int64_t rest) noexcept {
    std::int64_t ns = 0;
    if (!__builtin_mul_overflow(seconds, std::int64_t{1'000'000'000}, &ns) && !__builtin_add_overflow(ns, rest, &ns))
        return ns;
    return seconds < 0 ? std::numeric_limits<std::int64_t>::min() : std::numeric_limits<std::int64_t>::max();
}
inline std::int64_t nanoseconds(const timespec& at) noexcept { return nanoseconds(at.tv_sec, at.tv_nsec); }

struct file_times {
    timespec accessed, modified, changed;
    timespec born;  ///< zero if stat() does not report it
};

inline file_times times_of(const struct stat& found) noexcept {
#ifdef __APPLE__
    return {found.st_atimespec, found.st_mtimespec, found.st_ctimespec, found.st_birthtimespec};
#else
    return {found.st_atim, found.st_mtim, found.st_ctim, {}};
#endif
}

/// What stat() reports of `name` in `dir`, without following symlinks. If `name` is empty, of `dir` itself.
inline result<file_status> plain_status_of(int dir, const char* name) {
    struct stat found{};
    const auto read = [&] { return *name ? ::fstatat(dir, name, &found, AT_SYMLINK_NOFOLLOW) : ::fstat(dir, &found); };
    if (retry_interrupted(read) != 0) return file_error(errno);
    const file_times times = times_of(found);
    return file_status{.type = type_of_mode(found.st_mode),
                       .mode = found.st_mode & 07777u,
                       .size = static_cast<std::uint64_t>(found.st_size),
                       .device = static_cast<std::uint64_t>(found.st_dev),
                       .inode = found.st_ino,
                       .links = found.st_nlink,
                       .mtime_ns = nanoseconds(times.modified),
                       .ctime_ns = nanoseconds(times.changed),
                       .birth_ns = nanoseconds(times.born)};
}

inline bool has_type(int dir, const char* name, file_type type) {
    const auto found = plain_status_of(dir, name);
    return found && found->type == type;
}

/// Opens the directory at a relative path one component after the other, and follows no symlink.
inline result<descriptor> open_components(int dir, std::string_view path) {
    descriptor reached;
    while (!path.empty()) {
        const int from = reached ? reached.get() : dir;
        const std::size_t length = std::min(path.find('/'), path.size());
        const std::string name(path.substr(0, length));
        descriptor next(retry_interrupted([&] { return ::openat(from, name.c_str(), directory_flags | O_NOFOLLOW); }));
        if (!next) {
            const int error = errno;
            // With O_DIRECTORY, a symlink fails with ENOTDIR.
            return file_error(error == ENOTDIR && has_type(from, name.c_str(), file_type::symlink) ? ELOOP : error);
        }
        reached = std::move(next);
        path.remove_prefix(std::min(path.size(), length + 1));
    }
    return reached;
}

/// Times for futimens that change only the modification time.
inline std::array<timespec, 2> modified_at(std::int64_t ns) noexcept {
    constexpr std::int64_t second = 1'000'000'000;
    std::int64_t seconds = ns / second;
    std::int64_t rest = ns % second;
    if (rest < 0) {
        rest += second;
        --seconds;
    }
    std::array<timespec, 2> times{};
    times[0].tv_nsec = UTIME_OMIT;
    times[1].tv_sec = static_cast<time_t>(seconds);
    times[1].tv_nsec = static_cast<long>(rest);
    return times;
}

/// Sets the modification time. `set(times)` wraps futimens or utimensat, and `status(stat&)` wraps fstat or fstatat.
template <class Set, class Status>
result<> set_modified(std::int64_t ns, Set set, Status status) {
    auto times = modified_at(ns);
    if (set(times.data()) != 0) return file_error(errno);
    // File systems that use libfuse 2 ignore a modification time that comes without an access time.
    // That looks like rounding, so a file system with coarse times gets the second call too.
    struct stat found{};
    if (status(found) != 0 || nanoseconds(times_of(found).modified) == ns) return {};
    times[0] = times_of(found).accessed;
    return done(set(times.data()));
}

/// The same for an open file or directory.
inline result<> set_modified(int fd, std::int64_t ns) {
    return set_modified(
        ns, [fd](const timespec* times) { return ::futimens(fd, times); },
        [fd](struct stat& found) { return ::fstat(fd, &found); });
}

enum class sync_scope : std::uint8_t { data, all };

inline result<> sync(int fd, [[maybe_unused]] sync_scope scope) {
#ifdef F_FULLFSYNC
    // On macOS, fsync() leaves the data in the drive's cache. It may only stand in where the full sync does not exist.
    if (retry_interrupted([fd] { return ::fcntl(fd, F_FULLFSYNC); }) == 0) return {};
    if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL) return file_error(errno);
#else
    if (scope == sync_scope::data) return done(retry_interrupted([fd] { return ::fdatasync(fd); }));
#endif
    return done(retry_interrupted([fd] { return ::fsync(fd); }));
}

}  // namespace lockstep::os::detail
