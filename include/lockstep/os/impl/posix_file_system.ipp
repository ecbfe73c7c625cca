// posix_file_system: directories and names.
#pragma once

#include <lockstep/os/impl/mount_id.hpp>
#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/mount_points.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <linux/openat2.h>
#include <sys/syscall.h>
#include <sys/vfs.h>

namespace lockstep::os {

LOCKSTEP_DECL posix_file_system::posix_file_system(path_resolution how) noexcept
    : portable_file_system(&detail::set_permissions), use_openat2_(how == path_resolution::kernel) {}

LOCKSTEP_DECL result<posix_file_system::directory> posix_file_system::open_directory_at(const directory& dir,
                                                                                        std::string_view path) {
    if (path.empty()) return portable_file_system::open_directory_at(dir, path);
    if (!detail::is_relative_path(path)) return make_error_code(errc::invalid_argument);
    // The kernel accepts paths shorter than PATH_MAX. Open longer ones in several steps.
    constexpr std::size_t part_max = 4000;
    descriptor reached;
    while (!path.empty()) {
        std::size_t length = path.size();
        if (length > part_max) {
            length = path.rfind('/', part_max);
            if (length == std::string_view::npos) return make_error_code(errc::name_too_long);
        }
        auto next = open_beneath(reached ? reached.get() : dir.native_handle(), std::string(path.substr(0, length)));
        if (!next) return next.error();
        reached = std::move(*next);
        path.remove_prefix(std::min(path.size(), length + 1));
    }
    return adopt(std::move(reached));
}

LOCKSTEP_DECL result<descriptor> posix_file_system::open_beneath(int dir, const std::string& path) {
    if (!use_openat2_.load(std::memory_order_relaxed)) return detail::open_components(dir, path);
    struct open_how how{};
    how.flags = static_cast<std::uint64_t>(detail::directory_flags);
    how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS;
    descriptor fd(detail::retry_interrupted(
        [&] { return static_cast<int>(::syscall(SYS_openat2, dir, path.c_str(), &how, sizeof how)); }));
    if (fd) return fd;
    // Sandboxes that do not know openat2 return EPERM. The kernel itself never does.
    if (errno == ENOSYS) use_openat2_.store(false, std::memory_order_relaxed);
    if (errno == ENOSYS || errno == EPERM) return detail::open_components(dir, path);
    if (errno == EXDEV) return make_error_code(errc::symlink_in_path);
    return file_error(errno);
}

LOCKSTEP_DECL result<file_status> posix_file_system::status(const directory& dir) {
    return detail::status_of(dir.native_handle(), "");
}

LOCKSTEP_DECL result<file_status> posix_file_system::status_at(const directory& dir, std::string_view name) {
    const detail::c_name n(name);
    if (!n) return n.error();
    return detail::status_of(dir.native_handle(), n.get());
}

LOCKSTEP_DECL result<file_status> posix_file_system::status_at(const directory& dir, std::string_view name,
                                                               const file_status& known) {
    const detail::c_name n(name);
    if (!n) return n.error();
    return detail::status_of(dir.native_handle(), n.get(), &known);
}

LOCKSTEP_DECL result<> posix_file_system::rename(const directory& from, std::string_view name, const directory& to,
                                                 std::string_view new_name, rename_mode how) {
    const detail::c_name source(name);
    if (!source) return source.error();
    const detail::c_name target(new_name);
    if (!target) return target.error();
    const unsigned flags = how == rename_mode::exchange     ? RENAME_EXCHANGE
                           : how == rename_mode::no_replace ? RENAME_NOREPLACE
                                                            : 0u;
    if (::renameat2(from.native_handle(), source.get(), to.native_handle(), target.get(), flags) == 0) return {};
    const int error = errno;
    if (how == rename_mode::replace) return file_error(error == EEXIST ? ENOTEMPTY : error);
    if (error != EINVAL && error != ENOSYS) return file_error(error);
    if (how == rename_mode::no_replace) return portable_file_system::rename(from, name, to, new_name, how);
    const bool subtree = detail::has_type(from.native_handle(), source.get(), file_type::directory) ||
                         detail::has_type(to.native_handle(), target.get(), file_type::directory);
    return make_error_code(subtree ? errc::invalid_argument : errc::unsupported);
}

LOCKSTEP_DECL result<> posix_file_system::set_directory_mode_at(const directory& dir, std::string_view name,
                                                                std::uint32_t mode) {
    const detail::c_name n(name);
    if (!n) return n.error();
    // O_PATH needs no read permission, but fchmod() rejects such descriptors. So use the path in /proc.
    const descriptor at(detail::retry_interrupted(
        [&] { return ::openat(dir.native_handle(), n.get(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC); }));
    if (!at) return file_error(errno);
    if (!detail::has_proc())
        return detail::set_permissions(detail::attribute_access(dir.native_handle(), n.get()), mode);
    // The path ends with a slash, so calls that do not follow links reach the directory, too.
    return detail::set_permissions(detail::attribute_access(detail::path_through_proc(at.get(), "")), mode);
}

LOCKSTEP_DECL result<std::uint64_t> posix_file_system::allocated_bytes_at(const directory& dir, std::string_view name) {
    constexpr std::uint64_t block_bytes = 512;  // st_blocks always counts in units of 512 bytes
    const detail::c_name n(name);
    if (!n) return n.error();
    struct stat status{};
    if (::fstatat(dir.native_handle(), n.get(), &status, AT_SYMLINK_NOFOLLOW) != 0) return file_error(errno);
    return static_cast<std::uint64_t>(status.st_blocks) * block_bytes;
}

LOCKSTEP_DECL std::string posix_file_system::sharing(const directory& dir) const {
    return std::string(detail::sharing_of(dir.native_handle()));
}

LOCKSTEP_DECL std::string posix_file_system::mount_id(const directory& dir) const {
    return detail::mount_id_of(dir.native_handle());
}

LOCKSTEP_DECL bool posix_file_system::may_lack_modes(const directory& dir) const {
    constexpr std::uint32_t fat_type = 0x4d44, exfat_type = 0x2011bab0, ntfs_type = 0x5346544e, ntfs3_type = 0x7366746e;
    struct statfs found{};
    if (::fstatfs(dir.native_handle(), &found) != 0) return true;
    const auto type = static_cast<std::uint32_t>(found.f_type);
    return type == fat_type || type == exfat_type || type == ntfs_type || type == ntfs3_type ||
           !detail::sharing_of(dir.native_handle()).empty();
}

LOCKSTEP_DECL mapped_writes posix_file_system::mapped_writes_in(const directory& dir) const {
    constexpr std::uint32_t tmpfs_type = 0x01021994;
    constexpr std::uint32_t ramfs_type = 0x858458f6;
    struct statfs found{};
    if (::fstatfs(dir.native_handle(), &found) != 0) return mapped_writes::unknown;
    switch (static_cast<std::uint32_t>(found.f_type)) {
        case detail::ext4_type:
        case detail::xfs_type:
        case detail::btrfs_type: return mapped_writes::stamped;
        case tmpfs_type:
        case ramfs_type: return mapped_writes::unstamped;
        default: return mapped_writes::unknown;
    }
}

LOCKSTEP_DECL bool posix_file_system::is_own_name(const directory& dir, std::string_view name) const {
    // FUSE and NFS rename a removed file to .fuse_hidden<hex> or .nfs<hex> while a program has it open.
    const auto is_numbered = [&](std::string_view stem, std::size_t digits) {
        return name.starts_with(stem) && name.size() == stem.size() + digits &&
               name.find_first_not_of("0123456789abcdef", stem.size()) == name.npos;
    };
    if (is_numbered(".fuse_hidden", 16) || is_numbered(".nfs", 24)) return !sharing(dir).empty();
    if (name != "lost+found") return false;
    struct stat found{};
    if (::fstatat(dir.native_handle(), "lost+found", &found, AT_SYMLINK_NOFOLLOW) != 0) return false;
    if (!S_ISDIR(found.st_mode) || found.st_uid != 0) return false;
    const auto top = detail::status_of(dir.native_handle(), "");
    return top && top->mount == mount_point::yes;
}

LOCKSTEP_DECL bool posix_file_system::ignores_case(const directory& dir, std::string_view name) const {
    const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
    std::string other(name);
    const auto last_name = std::find(other.rbegin(), other.rend(), '/').base();
    const auto letter = std::find_if(last_name, other.end(), is_letter);
    if (letter == other.end()) return false;
    *letter = static_cast<char>(*letter ^ ('a' ^ 'A'));
    struct stat by_other{}, by_name{};
    return ::fstatat(dir.native_handle(), other.c_str(), &by_other, AT_SYMLINK_NOFOLLOW) == 0 &&
           ::fstatat(dir.native_handle(), std::string(name).c_str(), &by_name, AT_SYMLINK_NOFOLLOW) == 0 &&
           by_other.st_ino == by_name.st_ino && by_other.st_dev == by_name.st_dev;
}

LOCKSTEP_DECL bool posix_file_system::is_subvolume(const directory& dir) const {
    const int fd = dir.native_handle();
    struct statx found{};
    if (detail::retry_interrupted([&] { return ::statx(fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS, &found); }) != 0)
        return false;
    const bool tells_mounts = (found.stx_attributes_mask & detail::attribute_mount_root) != 0;
    const bool is_mount = (found.stx_attributes & detail::attribute_mount_root) != 0;
    return tells_mounts && !is_mount && detail::is_btrfs_subvolume(fd, found);
}

LOCKSTEP_DECL std::uint64_t posix_file_system::subvolume_number(const directory& dir) const {
    struct statfs found{};
    if (detail::retry_interrupted([&] { return ::fstatfs(dir.native_handle(), &found); }) != 0) return 0;
    // Use f_fsid only on btrfs. On other file systems it may change after a reboot.
    if (static_cast<std::uint32_t>(found.f_type) != detail::btrfs_type) return 0;
    std::uint64_t number = 0;
    static_assert(sizeof found.f_fsid == sizeof number);
    std::memcpy(&number, &found.f_fsid, sizeof number);
    return number;
}

LOCKSTEP_DECL std::vector<std::string> posix_file_system::mounts_below(const directory& dir) const {
    std::array<char, 4096> path{};
    const std::string link = "/proc/self/fd/" + std::to_string(dir.native_handle());
    const ssize_t length = ::readlink(link.c_str(), path.data(), path.size());
    const descriptor list(
        detail::retry_interrupted([] { return ::open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC); }));
    if (length <= 0 || !list) return {};
    std::string text;
    std::array<char, 16384> piece{};
    for (;;) {
        const ssize_t got = detail::retry_interrupted([&] { return ::read(list.get(), piece.data(), piece.size()); });
        if (got <= 0) break;
        text.append(piece.data(), static_cast<std::size_t>(got));
    }
    return mount_points_below(text, std::string_view(path.data(), static_cast<std::size_t>(length)));
}

LOCKSTEP_DECL std::string posix_file_system::boot_id() const {
    const descriptor fd(
        detail::retry_interrupted([] { return ::open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC); }));
    std::array<char, 64> text{};
    const auto got = fd ? detail::retry_interrupted([&] { return ::read(fd.get(), text.data(), text.size()); }) : -1;
    std::string id(text.data(), got > 0 ? static_cast<std::size_t>(got) : 0);
    while (!id.empty() && id.back() == '\n') id.pop_back();
    return id;
}

}  // namespace lockstep::os
