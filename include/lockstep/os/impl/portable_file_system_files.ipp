// portable_file_system: files and locks.
#pragma once

#include <lockstep/os/impl/portable_calls.hpp>
#include <lockstep/os/portable_file_system.hpp>

#include <sys/file.h>

namespace lockstep::os {

namespace detail {

/// The most that Linux reads or writes in one call.
inline constexpr std::size_t transfer_max = 0x7ffff000;

inline int open_with(int dir, const char* name, int flags) noexcept {
    return retry_interrupted([&] { return ::openat(dir, name, flags | file_flags, 0600); });
}

/// Opens an existing file or creates it. Sets `created` if it is new.
inline int open_or_create(int dir, const char* name, bool& created) noexcept {
    // Other programs may create and remove the file between the two calls, but not many times in a row.
    constexpr int attempts = 64;
    for (int i = 0; i < attempts; ++i) {
        created = true;
        int fd = open_with(dir, name, O_RDWR | O_CREAT | O_EXCL);
        if (fd >= 0 || errno != EEXIST) return fd;
        created = false;
        fd = open_with(dir, name, O_RDWR);
        if (fd >= 0 || errno != ENOENT) return fd;
    }
    return -1;
}

}  // namespace detail

LOCKSTEP_DECL result<portable_file_system::file>
portable_file_system::open_file(const directory& dir, std::string_view name, open_mode how, std::uint32_t mode) {
    const detail::c_name n(name);
    if (!n) return n.error();
    const int at = dir.native_handle();
    bool created = how == open_mode::create_new;
    descriptor fd;
    switch (how) {
        case open_mode::read: fd.reset(detail::open_with(at, n.get(), O_RDONLY)); break;
        case open_mode::read_write: fd.reset(detail::open_with(at, n.get(), O_RDWR)); break;
        case open_mode::create_new: fd.reset(detail::open_with(at, n.get(), O_RDWR | O_CREAT | O_EXCL)); break;
        case open_mode::create_or_open: fd.reset(detail::open_or_create(at, n.get(), created)); break;
    }
    if (!fd) return file_error(errno);
    if (created) {
        const auto set = set_mode_(fd.get(), mode);
        if (set) return file(std::move(fd), true);
        ::unlinkat(at, n.get(), 0);
        return set.error();
    }
    struct stat found{};
    if (::fstat(fd.get(), &found) != 0) return file_error(errno);
    if (S_ISDIR(found.st_mode)) return make_error_code(errc::is_a_directory);
    if (!S_ISREG(found.st_mode)) return make_error_code(errc::unsupported);
    return file(std::move(fd), how != open_mode::read, found.st_ino);
}

LOCKSTEP_DECL result<file_status> portable_file_system::status(const file& f) {
    return detail::plain_status_of(f.native_handle(), "");
}

LOCKSTEP_DECL result<std::size_t> portable_file_system::read_at(const file& f, std::uint64_t at,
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

LOCKSTEP_DECL result<> portable_file_system::write_at(file& f, std::uint64_t at, byte_view in) {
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

LOCKSTEP_DECL result<> portable_file_system::resize(file& f, std::uint64_t size) {
    if (size > detail::offset_max) return make_error_code(errc::invalid_argument);
    if (!f.writable_) return make_error_code(errc::permission_denied);
    return detail::done(
        detail::retry_interrupted([&] { return ::ftruncate(f.native_handle(), static_cast<off_t>(size)); }));
}

LOCKSTEP_DECL result<> portable_file_system::sync_data(file& f) {
    return detail::sync(f.native_handle(), detail::sync_scope::data);
}

LOCKSTEP_DECL result<> portable_file_system::sync_file(file& f) {
    return detail::sync(f.native_handle(), detail::sync_scope::all);
}

LOCKSTEP_DECL result<> portable_file_system::set_mode(file& f, std::uint32_t mode) {
    return set_mode_(f.native_handle(), mode);
}

LOCKSTEP_DECL result<> portable_file_system::set_mtime(file& f, std::int64_t ns) {
    return detail::set_modified(f.native_handle(), ns);
}

LOCKSTEP_DECL result<portable_file_system::lock> portable_file_system::lock_file(const directory& dir,
                                                                                 std::string_view name) {
    auto opened = open_file(dir, name, open_mode::create_or_open, 0600);
    if (!opened) return opened.error();
    // The locks of fcntl() would not keep out a second node of the same process.
    if (detail::retry_interrupted([&] { return ::flock(opened->native_handle(), LOCK_EX | LOCK_NB); }) != 0)
        return file_error(errno);
    return lock(std::move(opened->fd_));
}

LOCKSTEP_DECL bool portable_file_system::has_lost_name(const directory& dir, std::string_view name,
                                                       const file& opened) {
    const auto named = status_at(dir, name);
    if (!named) return named.error() == errc::not_found;
    const auto held = status(opened);
    return held && held->inode != named->inode;
}

}  // namespace lockstep::os
