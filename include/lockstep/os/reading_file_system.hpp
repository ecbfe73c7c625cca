// The file system of a tool that examines a node's files, and must leave no trace in them.
#pragma once

#include <lockstep/os/portable_file_system.hpp>

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::os::detail {

/// Opens files only for reading. Where the system allows it, a read leaves the access time as it is.
class reading_file_system : public portable_file_system {
public:
    result<directory> open_directory(const std::string& native_path) {
        return sparing_atime(portable_file_system::open_directory(native_path));
    }
    result<directory> open_directory_at(const directory& dir, std::string_view path) {
        return sparing_atime(portable_file_system::open_directory_at(dir, path));
    }
    result<file> open_file(const directory& dir, std::string_view name, open_mode how, std::uint32_t mode) {
        if (how != open_mode::read) return make_error_code(errc::unsupported);
        return sparing_atime(portable_file_system::open_file(dir, name, how, mode));
    }

    /// Fails with `busy` while a process holds lock_file(), and keeps others from taking it until the result is closed.
    /// Creates no file: the result is empty if there is none, or if the file system has no locks.
    result<std::optional<file>> share_lock(const directory& dir, std::string_view name) {
        auto opened = open_file(dir, name, open_mode::read, 0);
        if (opened.error() == errc::not_found) return std::optional<file>();
        if (!opened) return opened.error();
        if (::flock(opened->native_handle(), LOCK_SH | LOCK_NB) == 0) return std::optional(std::move(*opened));
        if (errno == EWOULDBLOCK) return make_error_code(errc::busy);
        return std::optional<file>();
    }

private:
    template <class Handle>
    static result<Handle> sparing_atime(result<Handle> opened) {
#ifdef O_NOATIME
        if (opened) (void)::fcntl(opened->native_handle(), F_SETFL, O_NOATIME);  // only the owner and root may
#endif
        return opened;
    }
};

}  // namespace lockstep::os::detail
