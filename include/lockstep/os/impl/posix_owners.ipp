// posix_file_system: keeps other users out of a node's own files.
#pragma once

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/os/trusted_path.hpp>

namespace lockstep::os {
namespace detail {

/// Asks for no times: see read_inode().
inline result<struct statx> owner_and_mode(int dir, const char* name) {
    constexpr int flags = AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH;
    struct statx found{};
    if (retry_interrupted([&] { return ::statx(dir, name, flags, STATX_TYPE | STATX_MODE | STATX_UID, &found); }) != 0)
        return file_error(errno);
    return found;
}

/// Whether the files that this process creates in `dir` belong to `owner`, as on FAT, or on NFS with root_squash.
inline bool gives_new_files_to(int dir, ::uid_t owner) {
    descriptor probe(::openat(dir, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
    const bool needs_name = !probe && errno == EOPNOTSUPP;
    const std::string name = "owner-probe-" + std::to_string(::gettid());
    if (needs_name) probe.reset(::openat(dir, name.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600));
    if (!probe) return false;
    const auto made = owner_and_mode(probe.get(), "");
    probe.reset();
    if (needs_name) ::unlinkat(dir, name.c_str(), 0);
    return made && made->stx_uid == owner;
}

/// Clears permission bits. The group's bits are the mask of an ACL, so this also shuts out the users that it lists.
inline privacy narrow(int dir, const char* name, std::uint32_t forbidden) {
    const descriptor fd(::openat(dir, *name == '\0' ? "." : name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (!fd) return privacy::exposed;
    const auto before = owner_and_mode(fd.get(), "");
    if (!before || ::fchmod(fd.get(), before->stx_mode & 07777u & ~forbidden) != 0) return privacy::exposed;
    const auto after = owner_and_mode(fd.get(), "");  // some file systems ignore the call
    return after && (after->stx_mode & forbidden) == 0 ? privacy::narrowed : privacy::exposed;
}

}  // namespace detail

LOCKSTEP_DECL result<posix_file_system::directory>
posix_file_system::open_trusted_directory(const std::string& native_path) {
    auto place = open_trusted_path(native_path);
    if (!place) return place.error();
    return open_directory_at(adopt(std::move(*place)), "");
}

LOCKSTEP_DECL result<privacy> posix_file_system::keep_private(const directory& dir, std::string_view name,
                                                              std::uint32_t forbidden) {
    const detail::c_name checked(name);
    if (!checked && !name.empty()) return checked.error();
    const char* const n = name.empty() ? "" : checked.get();
    const auto found = detail::owner_and_mode(dir.native_handle(), n);
    if (!found) return found.error();
    const bool is_own = is_self_or_root(found->stx_uid);
    if (!is_own) {
        const std::uint64_t device = found->stx_dev_major << 20 | found->stx_dev_minor;
        const std::uint64_t owner = device << 32 | found->stx_uid;
        if (owner != imposed_owner_ && !detail::gives_new_files_to(dir.native_handle(), found->stx_uid))
            return make_error_code(errc::foreign_owner);
        imposed_owner_ = owner;
    }
    const bool is_wide = (S_ISREG(found->stx_mode) || S_ISDIR(found->stx_mode)) && (found->stx_mode & forbidden) != 0;
    const privacy reached = is_wide ? detail::narrow(dir.native_handle(), n, forbidden) : privacy::kept;
    return is_own ? reached : privacy::exposed;
}

}  // namespace lockstep::os
