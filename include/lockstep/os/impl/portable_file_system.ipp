// portable_file_system: directories and names.
#pragma once

#include <lockstep/os/impl/portable_calls.hpp>
#include <lockstep/os/impl/rename_in_steps.hpp>
#include <lockstep/os/portable_file_system.hpp>

#ifdef __APPLE__
#include <sys/mount.h>
#else
#include <sys/statvfs.h>
#endif

#include <climits>
#include <cstdlib>
#include <memory>

namespace lockstep::os {

LOCKSTEP_DECL result<portable_file_system::directory>
portable_file_system::open_directory(const std::string& native_path) {
    if (native_path.contains('\0')) return make_error_code(errc::invalid_argument);
    descriptor fd(detail::retry_interrupted([&] { return ::open(native_path.c_str(), detail::directory_flags); }));
    if (!fd) return file_error(errno);
    return directory(std::move(fd));
}

LOCKSTEP_DECL result<portable_file_system::directory> portable_file_system::open_directory_at(const directory& dir,
                                                                                              std::string_view path) {
    if (!path.empty() && !detail::is_relative_path(path)) return make_error_code(errc::invalid_argument);
    auto fd = detail::open_components(dir.native_handle(), path.empty() ? "." : path);
    if (!fd) return fd.error();
    return directory(std::move(*fd));
}

LOCKSTEP_DECL result<std::vector<directory_item>> portable_file_system::list(const directory& dir) {
    // closedir() closes its descriptor, so give it a copy. The copy shares the file position, so rewind it.
    descriptor copy(detail::retry_interrupted([&] { return ::fcntl(dir.native_handle(), F_DUPFD_CLOEXEC, 0); }));
    if (!copy) return file_error(errno);
    std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(copy.get()), &::closedir);
    if (!stream) return file_error(errno);
    copy.release();
    ::rewinddir(stream.get());
    std::vector<directory_item> items;
    for (;;) {
        errno = 0;
        const dirent* next = ::readdir(stream.get());
        if (next == nullptr) {
            if (errno != 0) return file_error(errno);
            return items;
        }
        const std::string_view name = next->d_name;
        if (name == "." || name == "..") continue;
        directory_item item{std::string(name), detail::type_of_item(next->d_type), next->d_ino};
        if (next->d_type == DT_UNKNOWN) {
            const auto status = detail::plain_status_of(dir.native_handle(), next->d_name);
            if (!status && status.error() == errc::not_found) continue;
            if (!status) return status.error();
            item.type = status->type;
        }
        items.push_back(std::move(item));
    }
}

LOCKSTEP_DECL result<file_status> portable_file_system::status(const directory& dir) {
    return detail::plain_status_of(dir.native_handle(), "");
}

LOCKSTEP_DECL result<file_status> portable_file_system::status_at(const directory& dir, std::string_view name) {
    const detail::c_name n(name);
    if (!n) return n.error();
    return detail::plain_status_of(dir.native_handle(), n.get());
}

LOCKSTEP_DECL result<> portable_file_system::make_directory(const directory& dir, std::string_view name,
                                                            std::uint32_t mode) {
    const detail::c_name n(name);
    if (!n) return n.error();
    const int at = dir.native_handle();
    if (::mkdirat(at, n.get(), 0700) != 0) return file_error(errno);
    const descriptor fd(
        detail::retry_interrupted([&] { return ::openat(at, n.get(), detail::directory_flags | O_NOFOLLOW); }));
    const result<> set = fd ? set_mode_(fd.get(), mode) : result<>(file_error(errno));
    if (set) return {};
    const error_code error = set.error();
    ::unlinkat(at, n.get(), AT_REMOVEDIR);
    return error;
}

LOCKSTEP_DECL result<> portable_file_system::remove_directory(const directory& dir, std::string_view name) {
    const detail::c_name n(name);
    if (!n) return n.error();
    if (::unlinkat(dir.native_handle(), n.get(), AT_REMOVEDIR) == 0) return {};
    return file_error(errno == EEXIST ? ENOTEMPTY : errno);
}

LOCKSTEP_DECL result<> portable_file_system::remove_file(const directory& dir, std::string_view name) {
    const detail::c_name n(name);
    if (!n) return n.error();
    if (::unlinkat(dir.native_handle(), n.get(), 0) == 0) return {};
    const int error = errno;
    // POSIX refuses a directory with EPERM, and Linux with EISDIR.
    const bool is_directory = error == EPERM && detail::has_type(dir.native_handle(), n.get(), file_type::directory);
    return file_error(is_directory ? EISDIR : error);
}

LOCKSTEP_DECL result<> portable_file_system::make_symlink(const directory& dir, std::string_view name,
                                                          std::string_view target) {
    const detail::c_name n(name);
    if (!n) return n.error();
    if (target.empty() || target.contains('\0')) return make_error_code(errc::invalid_argument);
    return detail::done(::symlinkat(std::string(target).c_str(), dir.native_handle(), n.get()));
}

LOCKSTEP_DECL result<std::string> portable_file_system::read_symlink(const directory& dir, std::string_view name) {
    const detail::c_name n(name);
    if (!n) return n.error();
    std::string target(4096, '\0');
    const ssize_t length = ::readlinkat(dir.native_handle(), n.get(), target.data(), target.size());
    if (length < 0) return file_error(errno);
    target.resize(static_cast<std::size_t>(length));
    return target;
}

LOCKSTEP_DECL result<> portable_file_system::rename(const directory& from, std::string_view name, const directory& to,
                                                    std::string_view new_name, rename_mode how) {
    const detail::c_name source(name);
    if (!source) return source.error();
    const detail::c_name target(new_name);
    if (!target) return target.error();
    if (how == rename_mode::exchange) return make_error_code(errc::unsupported);
    if (how == rename_mode::no_replace)
        return detail::rename_in_steps(from.native_handle(), source.get(), to.native_handle(), target.get(),
                                       detail::has_type(from.native_handle(), source.get(), file_type::directory));
    if (::renameat(from.native_handle(), source.get(), to.native_handle(), target.get()) == 0) return {};
    return file_error(errno == EEXIST ? ENOTEMPTY : errno);
}

LOCKSTEP_DECL result<> portable_file_system::sync_directory(const directory& dir) {
    return detail::sync(dir.native_handle(), detail::sync_scope::all);
}

LOCKSTEP_DECL result<> portable_file_system::change_mode(int fd, std::uint32_t mode) {
    return detail::done(::fchmod(fd, static_cast<mode_t>(mode & 07777)));
}

LOCKSTEP_DECL result<> portable_file_system::set_mode(const directory& dir, std::uint32_t mode) {
    return set_mode_(dir.native_handle(), mode);
}

LOCKSTEP_DECL result<> portable_file_system::set_directory_mode_at(const directory& dir, std::string_view name,
                                                                   std::uint32_t mode) {
    const detail::c_name n(name);
    if (!n) return n.error();
    const auto found = detail::plain_status_of(dir.native_handle(), n.get());
    if (!found) return found.error();
    if (found->type != file_type::directory) return make_error_code(errc::not_a_directory);
    const auto bits = static_cast<mode_t>(mode & 07777);
    return detail::done(::fchmodat(dir.native_handle(), n.get(), bits, AT_SYMLINK_NOFOLLOW));
}

LOCKSTEP_DECL result<> portable_file_system::set_mtime(const directory& dir, std::int64_t ns) {
    return detail::set_modified(dir.native_handle(), ns);
}

LOCKSTEP_DECL result<> portable_file_system::set_symlink_mtime(const directory& dir, std::string_view name,
                                                               std::int64_t ns) {
    const detail::c_name n(name);
    if (!n) return n.error();
    const int fd = dir.native_handle();
    return detail::set_modified(
        ns, [&](const timespec* times) { return ::utimensat(fd, n.get(), times, AT_SYMLINK_NOFOLLOW); },
        [&](struct stat& found) { return ::fstatat(fd, n.get(), &found, AT_SYMLINK_NOFOLLOW); });
}

LOCKSTEP_DECL result<std::uint64_t> portable_file_system::available_bytes(const directory& dir) {
#ifdef __APPLE__
    struct statfs space{};  // statvfs counts blocks in 32 bits there
    const int status = detail::retry_interrupted([&] { return ::fstatfs(dir.native_handle(), &space); });
    const std::uint64_t block_bytes = space.f_bsize;
#else
    struct statvfs space{};
    const int status = detail::retry_interrupted([&] { return ::fstatvfs(dir.native_handle(), &space); });
    const std::uint64_t block_bytes = space.f_frsize;
#endif
    if (status != 0) return file_error(errno);
    if (space.f_blocks == 0) return make_error_code(errc::unsupported);  // ramfs and some FUSE servers count no blocks
    return static_cast<std::uint64_t>(space.f_bavail) * block_bytes;
}

LOCKSTEP_DECL std::int64_t portable_file_system::clock_ns() const noexcept {
    timespec now{};
#ifdef CLOCK_REALTIME_COARSE
    // Linux stamps files with this clock. It lags behind CLOCK_REALTIME, so it is never later than the next timestamp.
    ::clock_gettime(CLOCK_REALTIME_COARSE, &now);
#else
    ::clock_gettime(CLOCK_REALTIME, &now);
#endif
    return detail::nanoseconds(now);
}

LOCKSTEP_DECL result<std::string> portable_file_system::absolute_path(const std::string& native_path) {
    std::string path(PATH_MAX, '\0');
    if (::realpath(native_path.c_str(), path.data()) == nullptr) return file_error(errno);
    path.resize(path.find('\0'));
    return path;
}

}  // namespace lockstep::os
