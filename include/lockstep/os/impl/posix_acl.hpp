// Access control lists (ACLs) of files, and the permission bits of files that have one. Not for users of the library.
//
// For a file with an ACL, the kernel reports the mask of the list as the group bits of its mode. The mask limits the
// rights of all listed users and groups. Each node keeps its own ACLs, so the mask must not become the group's
// permissions on other nodes.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/impl/attribute_access.hpp>

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace lockstep::os::detail {

inline constexpr const char* access_acl = "system.posix_acl_access";
inline constexpr const char* default_acl = "system.posix_acl_default";

/// Calls `read(size)`, which reads an extended attribute or a list of them. Tries a small size first, because the
/// kernel zeroes a buffer of the full requested size.
template <class Read>
ssize_t read_attribute(std::size_t size_max, Read read) {
    constexpr std::size_t usual_size = 256;
    const ssize_t size = read(std::min(usual_size, size_max));
    return size < 0 && errno == ERANGE ? read(size_max) : size;
}

/// The ACL of a file in the kernel's format.
class access_list {
public:
    /// Reads the ACL of `name` in `dir`. If `name` is empty, reads the ACL of the open file or directory `dir` itself.
    static access_list of(int dir, const char* name) noexcept {
        access_list list;
        list.size_ = read_attribute(list.bytes_.size(), [&](std::size_t size) {
            return *name == '\0' ? ::fgetxattr(dir, access_acl, list.bytes_.data(), size)
                                 : read_at(dir, name, list.bytes_.data(), size);
        });
        return list;
    }
    static access_list of(const attribute_access& file, const char* which = access_acl) noexcept {
        access_list list;
        list.size_ = read_attribute(list.bytes_.size(),
                                    [&](std::size_t size) { return file.get(which, list.bytes_.data(), size); });
        return list;
    }

    /// Whether the ACL has a mask entry. Without one, the permission bits describe all rights.
    bool has_mask() const noexcept { return find(mask_tag) != 0; }
    /// The upper limit of the rights of listed users and groups. All rights are rwx bits. Precondition: has_mask().
    std::uint32_t mask() const noexcept { return rights(find(mask_tag)); }
    /// The rights of the owning group, before the mask limits them.
    std::uint32_t group() const noexcept { return rights(find(group_tag)); }
    void set_group(std::uint32_t allowed) noexcept {
        const auto value = static_cast<std::uint16_t>(allowed);
        std::memcpy(bytes_.data() + find(group_tag) + sizeof value, &value, sizeof value);
    }
    /// See file_accounts::acl.
    std::uint32_t checksum_of_listed() const noexcept {
        std::uint64_t sum = 0;
        for (std::size_t at = head_bytes; size_ > 0 && at + entry_bytes <= size(); at += entry_bytes)
            if (number(at) == listed_user_tag || number(at) == listed_group_tag)
                sum = checksum(as_bytes(std::string_view(data() + at, entry_bytes)), sum);
        return sum == 0 ? file_accounts::no_acl : std::max(static_cast<std::uint32_t>(sum), file_accounts::no_acl + 1);
    }
    const char* data() const noexcept { return bytes_.data(); }
    std::size_t size() const noexcept { return static_cast<std::size_t>(size_); }

private:
    static constexpr std::uint16_t listed_user_tag = 0x02, group_tag = 0x04, listed_group_tag = 0x08, mask_tag = 0x10;
    static constexpr std::size_t head_bytes = 4, entry_bytes = 8;  // an entry: tag (2 bytes), rights (2), id (4)
    using buffer = std::array<char, XATTR_SIZE_MAX>;

    access_list() noexcept {}  // leaves the buffer uninitialised

    static ssize_t read_at(int dir, const char* name, char* out, std::size_t out_size) noexcept {
        // getxattrat exists since Linux 6.13 and is missing in older headers.
        constexpr long getxattrat_call = 464;
        struct {
            std::uint64_t value;
            std::uint32_t size, flags;
        } to{reinterpret_cast<std::uintptr_t>(out), static_cast<std::uint32_t>(out_size), 0};
        const long size = ::syscall(getxattrat_call, dir, name, AT_SYMLINK_NOFOLLOW, access_acl, &to, sizeof to);
        if (size >= 0 || (errno != ENOSYS && errno != EPERM)) return size;
        // Try /proc without asking whether it is mounted, which saves a call for each file of a scan.
        const ssize_t by_path = ::lgetxattr(path_through_proc(dir, name).c_str(), access_acl, out, out_size);
        if (by_path >= 0 || errno != ENOENT) return by_path;
        return attribute_access(dir, name).get(access_acl, out, out_size);
    }

    /// The offset of the first entry with this tag, or 0.
    std::size_t find(std::uint16_t tag) const noexcept {
        for (std::size_t at = head_bytes; size_ > 0 && at + entry_bytes <= size(); at += entry_bytes)
            if (number(at) == tag) return at;
        return 0;
    }
    std::uint16_t number(std::size_t at) const noexcept {
        std::uint16_t value = 0;
        std::memcpy(&value, bytes_.data() + at, sizeof value);
        return value;
    }
    std::uint32_t rights(std::size_t entry) const noexcept { return number(entry + 2) & 7u; }

    buffer bytes_;
    ssize_t size_ = 0;
};

/// The permissions of owner, group and others, and the special bits. `mode` is what the kernel reports.
inline std::uint32_t real_mode(std::uint32_t mode, const access_list& list) noexcept {
    return list.has_mask() ? (mode & ~070u) | (list.group() & list.mask()) << 3 : mode;
}

/// The ACL mask of a new file: the inherited mask, without execute unless `mode` has it. If `mode` gives the group no
/// rights, the mask is 0, so a private file stays private.
inline std::uint32_t mask_of_new_file(std::uint32_t mode, std::uint32_t inherited) noexcept {
    if ((mode & 070) == 0) return 0;
    return (mode & 0111) != 0 ? inherited : inherited & 6;
}

/// The mask that the open directory hands on to new files. 0 if there is none, or if `directory` is negative.
inline std::uint32_t default_mask(int directory) noexcept {
    if (directory < 0) return 0;
    const access_list list = access_list::of(attribute_access(directory), default_acl);
    return list.has_mask() ? list.mask() : 0;
}

/// Sets the permissions of owner, group and others, and leaves the entries of listed users and groups as they are.
/// If the group's permissions change, the mask becomes that of a new file in the open directory `parent`.
inline result<> set_permissions(const attribute_access& file, std::uint32_t mode, int parent = -1,
                                bool is_new = false) {
    access_list list = access_list::of(file);
    mode &= 07777;
    if (list.has_mask()) {
        const std::uint32_t group = mode >> 3 & 7;
        const bool keeps_mask = !is_new && (list.group() & list.mask()) == group;
        const std::uint32_t mask = keeps_mask ? list.mask() : mask_of_new_file(mode, default_mask(parent)) | group;
        if ((list.group() & mask) != group) {
            list.set_group(group);
            if (file.set(access_acl, list.data(), list.size()) != 0) return file_error(errno);
        }
        // For a file with an ACL, chmod sets the mask instead of the group's permissions.
        mode = (mode & ~070u) | mask << 3;
    }
    return file.change_mode(static_cast<mode_t>(mode)) == 0 ? result<>() : result<>(file_error(errno));
}

inline result<> set_permissions(int fd, std::uint32_t mode) { return set_permissions(attribute_access(fd), mode); }

}  // namespace lockstep::os::detail
