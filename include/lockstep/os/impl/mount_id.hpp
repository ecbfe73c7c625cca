// Tells one mount of a disk from the next. The kernel's mount ids are of no use for that, since each container and each
// sandboxed service gets new ones. But a file system makes a directory in /sys when it is mounted, and a device when it
// is plugged in, and sysfs does not reuse inode numbers.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/os/impl/posix_calls.hpp>

#include <linux/btrfs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::os::detail {

/// Empty if there is no such path.
inline std::string inode_number_of(const std::string& path) {
    struct stat found{};
    return ::stat(path.c_str(), &found) == 0 ? std::to_string(found.st_ino) : std::string();
}

inline std::string btrfs_uuid_of(int directory) {
    ::btrfs_ioctl_fs_info_args info{};
    if (::ioctl(directory, BTRFS_IOC_FS_INFO, &info) != 0) return "unknown";
    std::string uuid = lockstep::detail::hex_text(std::as_bytes(std::span(info.fsid)));
    for (const std::size_t dash : {8u, 13u, 18u, 23u}) uuid.insert(dash, 1, '-');
    return uuid;
}

/// Empty for a file system without a block device, or if /sys is not mounted.
inline std::string mount_id_of(int directory) {
    struct statfs kind{};
    struct stat status{};
    if (::fstatfs(directory, &kind) != 0 || ::fstat(directory, &status) != 0) return {};
    if (static_cast<std::uint32_t>(kind.f_type) == btrfs_type)
        return inode_number_of("/sys/fs/btrfs/" + btrfs_uuid_of(directory));

    const std::string device =
        "/sys/dev/block/" + std::to_string(major(status.st_dev)) + ":" + std::to_string(minor(status.st_dev));
    std::array<char, 1024> target{};
    const ::ssize_t length = ::readlink(device.c_str(), target.data(), target.size());
    if (length <= 0) return {};
    const std::string_view path(target.data(), static_cast<std::size_t>(length));
    const std::string name(path.substr(path.rfind('/') + 1));
    for (const char* const driver : {"/sys/fs/ext4/", "/sys/fs/xfs/", "/sys/fs/f2fs/"})
        if (std::string id = inode_number_of(driver + name); !id.empty()) return id;
    return inode_number_of(device);
}

}  // namespace lockstep::os::detail
