// Reaches the extended attributes and the mode of a file, with or without /proc. Not for users of the library.
//
// The calls for extended attributes accept no directory descriptor. A path through /proc replaces one, and needs no
// permission to read the file. Without /proc, the file must be opened.
#pragma once

#include <lockstep/os/descriptor.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

namespace lockstep::os::detail {

inline bool has_proc() noexcept { return ::access("/proc/self/fd", F_OK) == 0; }

inline std::string path_through_proc(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

/// The path of `name` in the open directory `dir`. An empty name gives the directory itself.
inline std::string path_through_proc(int dir, const char* name) { return path_through_proc(dir) + "/" + name; }

/// The members return what their system calls return, and set errno. None follows a symlink.
class attribute_access {
public:
    /// Lifetime: `fd` must stay open.
    explicit attribute_access(int fd) noexcept : fd_(fd) {}
    explicit attribute_access(std::string path) noexcept : path_(std::move(path)) {}
    /// Reaches `name` in `dir`, or `dir` itself if the name is empty. Lifetime: `dir` must stay open.
    attribute_access(int dir, const char* name) {
        if (*name == '\0') fd_ = dir;
        else if (has_proc()) path_ = path_through_proc(dir, name);
        else open_file(dir, name);
    }

    /// The errno of a file that could not be opened, or 0. A symlink cannot be opened, and gives EOPNOTSUPP.
    int error() const noexcept { return error_; }

    ssize_t list(char* out, std::size_t size) const noexcept {
        if (error_ != 0) return fail();
        return fd_ >= 0 ? ::flistxattr(fd_, out, size) : ::llistxattr(path_.c_str(), out, size);
    }
    ssize_t get(const char* name, char* out, std::size_t size) const noexcept {
        if (error_ != 0) return fail();
        return fd_ >= 0 ? ::fgetxattr(fd_, name, out, size) : ::lgetxattr(path_.c_str(), name, out, size);
    }
    int set(const char* name, const char* value, std::size_t size) const noexcept {
        if (error_ != 0) return fail();
        return fd_ >= 0 ? ::fsetxattr(fd_, name, value, size, 0) : ::lsetxattr(path_.c_str(), name, value, size, 0);
    }
    int remove(const char* name) const noexcept {
        if (error_ != 0) return fail();
        return fd_ >= 0 ? ::fremovexattr(fd_, name) : ::lremovexattr(path_.c_str(), name);
    }
    int change_mode(mode_t mode) const {
        if (error_ != 0) return fail();
        if (fd_ >= 0) return ::fchmod(fd_, mode);
        // chmod() would follow a link that has taken the name. Through the descriptor, it reaches only the link itself.
        const descriptor pinned(::open(path_.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
        return pinned ? ::chmod(path_through_proc(pinned.get()).c_str(), mode) : -1;
    }

private:
    void open_file(int dir, const char* name) noexcept {
        opened_.reset(::openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
        fd_ = opened_.get();
        if (!opened_) error_ = errno == ELOOP ? EOPNOTSUPP : errno;
    }
    int fail() const noexcept {
        errno = error_;
        return -1;
    }

    std::string path_;
    descriptor opened_;
    int fd_ = -1;  ///< if it is negative, the calls use path_
    int error_ = 0;
};

}  // namespace lockstep::os::detail
