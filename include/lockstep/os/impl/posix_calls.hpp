// Shared helpers of posix_file_system: names as C strings, statx, interrupted calls. Not for users of the library.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/impl/posix_acl.hpp>

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <time.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <limits>
#include <string_view>

namespace lockstep::os::detail {

inline constexpr int directory_flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
inline constexpr std::size_t name_max = 255;
/// STATX_ATTR_MOUNT_ROOT, which exists since Linux 5.8 but is missing in older headers.
inline constexpr std::uint64_t attribute_mount_root = 0x2000;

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
    if (name.find('/') != name.npos || name.find('\0') != name.npos) return errc::invalid_argument;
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
    if (path.find('\0') != path.npos) return false;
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
inline std::int64_t nanoseconds(const statx_timestamp& at) noexcept { return nanoseconds(at.tv_sec, at.tv_nsec); }

inline constexpr std::uint32_t btrfs_type = 0x9123683e;  ///< `f_type` of statfs()

/// The kernel does not report btrfs subvolumes as mount points, but files cannot be renamed into them.
inline bool is_btrfs_subvolume(int dir, const struct statx& found) noexcept {
    constexpr std::uint64_t top_inode = 256;
    struct statfs place {};
    return found.stx_ino == top_inode && S_ISDIR(found.stx_mode) && ::fstatfs(dir, &place) == 0 &&
           static_cast<std::uint32_t>(place.f_type) == btrfs_type;
}

/// The kind of network or shared file system that holds an open file. Empty for a local one.
inline std::string_view sharing_of(int fd) {
    // Magic numbers from the kernel sources; linux/magic.h has only half of them.
    static constexpr struct {
        std::uint32_t type;
        const char* name;
    } kinds[] = {{0x6969, "NFS"},        {0x517b, "SMB"},       {0xff534d42, "SMB"},        {0xfe534d42, "SMB"},
                 {0x01021997, "9p"},     {0x65735546, "FUSE"},  {0x00c36400, "Ceph"},       {0x0bd00bd0, "Lustre"},
                 {0x01161970, "GFS2"},   {0x7461636f, "OCFS2"}, {0x786f4256, "VirtualBox"}, {0xbacbacbc, "VMware"},
                 {0x5346414f, "AFS"},    {0x6b414653, "AFS"},   {0x73757245, "Coda"},       {0x47504653, "GPFS"},
                 {0x19830326, "BeeGFS"}, {0xaad7aaea, "PanFS"}, {0x20030528, "OrangeFS"},   {0x013111a8, "IBRIX"}};
    struct statfs found {};
    if (retry_interrupted([&] { return ::fstatfs(fd, &found); }) != 0) return {};
    for (const auto& kind : kinds)
        if (static_cast<std::uint32_t>(found.f_type) == kind.type) return kind.name;
    return {};
}

/// The answer of has_writers() if a read lease was refused with the errno `refusal`. `sharing` is from sharing_of().
inline result<bool> writers_after_refusal(int refusal, std::string_view sharing) {
    // NFS 4 and SMB also answer EAGAIN for a file that nobody has open, unless the server has delegated it.
    const bool needs_server = sharing == "NFS" || sharing == "SMB";
    if (refusal == EAGAIN && !needs_server) return true;
    const bool cannot_tell = refusal == EAGAIN || refusal == EACCES || refusal == EINVAL;
    return {boost::system::in_place_error, cannot_tell ? make_error_code(errc::unsupported) : file_error(refusal)};
}

/// The status of `name` in `dir`, without following symlinks. If `name` is empty, the status of `dir` itself.
/// `known` is an earlier status of the file. If the ctime is unchanged, its mode is reused without reading the ACL.
inline result<file_status> status_of(int dir, const char* name, const file_status* known = nullptr) {
    struct statx found {};
    // Without AT_STATX_FORCE_SYNC, a network file system answers from its cache and hides edits of other clients.
    const int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_FORCE_SYNC | (*name == '\0' ? AT_EMPTY_PATH : 0);
    if (retry_interrupted([&] { return ::statx(dir, name, flags, STATX_BASIC_STATS | STATX_BTIME, &found); }) != 0) {
        return file_error(errno);
    }
    file_status status;
    status.type = type_of_mode(found.stx_mode);
    status.mode = found.stx_mode & 07777u;
    const bool is_same = known && known->type == file_type::regular && known->type == status.type &&
                         known->inode == found.stx_ino && known->ctime_ns == nanoseconds(found.stx_ctime);
    if (is_same) status.mode = known->mode;
    else if (status.type == file_type::regular || status.type == file_type::directory)
        status.mode = real_mode(status.mode, access_list::of(dir, name));
    status.size = found.stx_size;
    status.device = makedev(found.stx_dev_major, found.stx_dev_minor);
    status.inode = found.stx_ino;
    status.links = found.stx_nlink;
    status.mtime_ns = nanoseconds(found.stx_mtime);
    status.ctime_ns = nanoseconds(found.stx_ctime);
    if ((found.stx_mask & STATX_BTIME) != 0) status.birth_ns = nanoseconds(found.stx_btime);
    if ((found.stx_attributes_mask & attribute_mount_root) != 0)
        status.mount = (found.stx_attributes & attribute_mount_root) != 0 || is_btrfs_subvolume(dir, found)
                           ? mount_point::yes
                           : mount_point::no;
    return status;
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
    constexpr std::uint64_t coarsest_step = 2'000'000'000;  // FAT stores times in steps of 2 seconds
    struct stat found {};
    if (status(found) != 0) return {};
    const std::int64_t now = nanoseconds(found.st_mtim.tv_sec, found.st_mtim.tv_nsec);
    if (now <= ns && static_cast<std::uint64_t>(ns) - static_cast<std::uint64_t>(now) < coarsest_step) return {};
    times[0] = found.st_atim;
    return done(set(times.data()));
}

}  // namespace lockstep::os::detail
