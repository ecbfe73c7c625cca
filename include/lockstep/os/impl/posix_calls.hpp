// Helpers of posix_file_system that need Linux: statx, and the kinds of file systems. Not for users of the library.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/impl/portable_calls.hpp>
#include <lockstep/os/impl/posix_acl.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <cerrno>
#include <string_view>

namespace lockstep::os::detail {

/// STATX_ATTR_MOUNT_ROOT, which exists since Linux 5.8 but is missing in older headers.
inline constexpr std::uint64_t attribute_mount_root = 0x2000;

inline std::int64_t nanoseconds(const statx_timestamp& at) noexcept { return nanoseconds(at.tv_sec, at.tv_nsec); }

inline constexpr std::uint32_t btrfs_type = 0x9123683e;  ///< `f_type` of statfs()
inline constexpr std::uint32_t ext4_type = 0xef53;
inline constexpr std::uint32_t xfs_type = 0x58465342;

/// The kernel does not report btrfs subvolumes as mount points, but files cannot be renamed into them.
inline bool is_btrfs_subvolume(int dir, const struct statx& found) noexcept {
    constexpr std::uint64_t top_inode = 256;
    struct statfs place{};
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
    struct statfs found{};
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
    struct statx found{};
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
    status.accounts = {found.stx_gid, file_accounts::no_acl};
    if (is_same && known->accounts.is_known()) {
        status.mode = known->mode;
        status.accounts.acl = known->accounts.acl;
    } else if (status.type == file_type::regular || status.type == file_type::directory) {
        const access_list list = access_list::of(dir, name);
        status.mode = real_mode(status.mode, list);
        status.accounts.acl = list.checksum_of_listed();
    }
    status.size = found.stx_size;
    status.device = makedev(found.stx_dev_major, found.stx_dev_minor);
    status.inode = found.stx_ino;
    status.links = found.stx_nlink;
    status.user = found.stx_uid;
    status.mtime_ns = nanoseconds(found.stx_mtime);
    status.ctime_ns = nanoseconds(found.stx_ctime);
    if ((found.stx_mask & STATX_BTIME) != 0) status.birth_ns = nanoseconds(found.stx_btime);
    if ((found.stx_attributes_mask & attribute_mount_root) != 0)
        status.mount = (found.stx_attributes & attribute_mount_root) != 0 || is_btrfs_subvolume(dir, found)
                           ? mount_point::yes
                           : mount_point::no;
    return status;
}

}  // namespace lockstep::os::detail
