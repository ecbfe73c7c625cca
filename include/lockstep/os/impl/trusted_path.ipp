#pragma once

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/trusted_path.hpp>

#include <climits>

namespace lockstep::os {
namespace detail {

inline descriptor open_place(int dir, const char* name, int flags = O_DIRECTORY) {
    return descriptor(retry_interrupted([&] { return ::openat(dir, name, flags | O_PATH | O_NOFOLLOW | O_CLOEXEC); }));
}

/// Whether the open directory `dir` is `top`, or below it.
inline bool is_below(int dir, const std::string& top) {
    const auto is_same = [](const struct stat& a, const struct stat& b) {
        return a.st_ino == b.st_ino && a.st_dev == b.st_dev;
    };
    struct stat wanted{};
    struct stat here{};
    struct stat below{};
    if (top.empty() || ::stat(top.c_str(), &wanted) != 0) return false;
    for (descriptor at = open_place(dir, "."); at && ::fstat(at.get(), &here) == 0; at = open_place(at.get(), "..")) {
        if (is_same(here, wanted)) return true;
        if (is_same(here, below)) break;  // reached "/"
        below = here;
    }
    return false;
}

/// The primary group does not count, since many systems give each user a group of their own, and the umask 002.
inline bool may_others_rename_in(const struct stat& dir) noexcept {
    if (!is_self_or_root(dir.st_uid)) return true;
    if ((dir.st_mode & S_ISVTX) != 0) return false;
    return (dir.st_mode & S_IWOTH) != 0 || ((dir.st_mode & S_IWGRP) != 0 && dir.st_gid != ::getegid());
}

/// Owner and target come from one descriptor, so they are those of the same link.
inline result<std::string> read_trusted_link(int dir, const char* name, const std::string& replicated) {
    const descriptor link = open_place(dir, name, 0);
    struct stat found{};
    struct stat parent{};
    if (!link || ::fstat(link.get(), &found) != 0 || ::fstat(dir, &parent) != 0) return file_error(errno);
    if (!S_ISLNK(found.st_mode)) return make_error_code(errc::not_a_directory);
    if (!is_self_or_root(found.st_uid) || may_others_rename_in(parent) || is_below(dir, replicated))
        return make_error_code(errc::foreign_link);
    std::string target(PATH_MAX, '\0');
    const ssize_t length = ::readlinkat(link.get(), "", target.data(), target.size());
    if (length < 0) return file_error(errno);
    target.resize(static_cast<std::size_t>(length));
    return target;
}

/// Removes the first name from `path`, and returns it. The first name of an absolute path is "/".
inline std::string take_first_name(std::string& path) {
    std::string name = path.starts_with('/') ? "/" : path.substr(0, path.find('/'));
    path.erase(0, path.find_first_not_of('/', name.size()));
    return name;
}

}  // namespace detail

LOCKSTEP_DECL result<descriptor> open_trusted_path(const std::string& path, const trusted_path_options& options) {
    constexpr int links_max = 40;  // as in the kernel
    if (path.empty()) return make_error_code(errc::not_found);
    if (path.contains('\0')) return make_error_code(errc::invalid_argument);
    descriptor reached = detail::open_place(AT_FDCWD, path.starts_with('/') ? "/" : ".");
    if (!reached) return file_error(errno);
    std::string rest = path;
    for (int links = 0; !rest.empty();) {
        const std::string name = detail::take_first_name(rest);
        descriptor next = detail::open_place(reached.get(), name.c_str());
        if (!next && errno == ENOENT && options.creates) {
            if (::mkdirat(reached.get(), name.c_str(), 0777) != 0 && errno != EEXIST) return file_error(errno);
            next = detail::open_place(reached.get(), name.c_str());
        }
        if (next) {
            reached = std::move(next);
            continue;
        }
        if (errno != ENOTDIR) return file_error(errno);
        const auto target = detail::read_trusted_link(reached.get(), name.c_str(), options.replicated);
        if (!target) return target.error();
        if (++links > links_max) return make_error_code(errc::symlink_in_path);
        rest.insert(0, *target + "/");
    }
    return reached;
}

}  // namespace lockstep::os
