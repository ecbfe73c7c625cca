// posix_file_system: owner, group, access control lists (ACLs) and extended attributes. Each node keeps its own.
#pragma once

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <linux/limits.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

namespace lockstep::os {

namespace detail {

inline constexpr std::string_view capabilities = "security.capability";

/// Returns the sorted names of all extended attributes. Empty if the file system does not support them.
inline std::vector<std::string> attribute_names(const attribute_access& file) {
    std::array<char, XATTR_LIST_MAX> list;
    const ssize_t length = read_attribute(list.size(), [&](std::size_t size) { return file.list(list.data(), size); });
    std::vector<std::string> names;
    for (ssize_t at = 0; at < length; at += static_cast<ssize_t>(names.back().size()) + 1)
        names.emplace_back(list.data() + at);
    std::sort(names.begin(), names.end());
    return names;
}

/// Whether a new file gets this attribute of the old one. Attributes that depend on the content or on the
/// inode are not copied.
inline bool is_copied(std::string_view name) noexcept {
    static constexpr std::string_view own[] = {capabilities,       "security.ima",  "security.evm",
                                               "trusted.overlay.", "user.overlay.", "trusted.gfid"};
    return std::ranges::none_of(own, [&](std::string_view each) { return name.starts_with(each); });
}
/// Whether it is an error if the attribute cannot be copied: user attributes and ACLs. Others, such as SELinux labels,
/// are set by the system, which may refuse to change them.
inline bool is_required(std::string_view name) noexcept { return name.starts_with("user.") || name == access_acl; }

/// Copies one attribute. Returns false if nothing changed: `to` has the same value, or `from` does not
/// have the attribute.
inline result<bool> copy_attribute(const attribute_access& from, const char* name, const attribute_access& to,
                                   const char* new_name) {
    const auto failed = [](int error) { return result<bool>(boost::system::in_place_error, file_error(error)); };
    std::array<char, XATTR_SIZE_MAX> value, present;
    const ssize_t size =
        read_attribute(value.size(), [&](std::size_t room) { return from.get(name, value.data(), room); });
    if (size < 0) return errno == ENODATA || errno == EOPNOTSUPP ? result<bool>(false) : failed(errno);
    const auto bytes = static_cast<std::size_t>(size);
    if (to.get(new_name, present.data(), bytes) == size && std::memcmp(value.data(), present.data(), bytes) == 0)
        return false;
    if (to.set(new_name, value.data(), bytes) != 0) return failed(errno);
    return true;
}

/// A file, directory or symlink whose attributes are read or changed.
struct owned_thing {
    int dir;
    const char* name;
    attribute_access attributes;
    struct stat status;
    std::uint32_t mode;  ///< the permissions of owner, group and others, and the special bits
};

inline result<owned_thing> find_thing(int dir, const char* name) {
    owned_thing found{dir, name, attribute_access(dir, name), {}, 0};
    const int flags = AT_SYMLINK_NOFOLLOW | (*name == '\0' ? AT_EMPTY_PATH : 0);
    if (::fstatat(dir, name, &found.status, flags) != 0) return file_error(errno);
    const std::uint32_t mode = found.status.st_mode & 07777;
    found.mode = S_ISLNK(found.status.st_mode) ? mode : real_mode(mode, access_list::of(dir, name));
    return found;
}

/// Removes user attributes and ACLs that are not in `wanted`. The new file may have inherited an ACL from the
/// staging directory. After a change, the caller must restore the mode.
inline result<bool> remove_other_attributes(const owned_thing& of, const std::vector<std::string>& wanted) {
    bool changed = false;
    for (const std::string& name : attribute_names(of.attributes)) {
        if (!is_required(name) && name != default_acl) continue;
        if (std::binary_search(wanted.begin(), wanted.end(), name)) continue;
        if (name.starts_with("user.") && (of.mode & S_IWUSR) == 0)
            (void)set_permissions(of.attributes, of.mode | S_IWUSR);
        if (of.attributes.remove(name.c_str()) != 0 && errno != ENODATA)
            return {boost::system::in_place_error, file_error(errno)};
        changed = true;
    }
    return changed;
}

/// Sets owner and group. Call it last: afterwards, this process may not be allowed to change the file.
inline result<> give_owner(const owned_thing& to, uid_t owner, gid_t group) {
    constexpr uid_t same_owner = static_cast<uid_t>(-1);
    constexpr gid_t same_group = static_cast<gid_t>(-1);
    const uid_t new_owner = owner == to.status.st_uid ? same_owner : owner;
    const gid_t new_group = group == to.status.st_gid ? same_group : group;
    if (new_owner == same_owner && new_group == same_group) return {};
    if (::fchownat(to.dir, to.name, new_owner, new_group, AT_SYMLINK_NOFOLLOW) == 0) return {};
    // EINVAL: the owner does not exist in this user namespace.
    return errno == EPERM || errno == EINVAL ? make_error_code(errc::owner_not_kept) : file_error(errno);
}

inline bool has_owner(const owned_thing& thing, uid_t owner, gid_t group) noexcept {
    return thing.status.st_uid == owner && thing.status.st_gid == group;
}

/// Lockstep clamps times to the range of int64 nanoseconds. If `to` has the clamped mtime of `from`, gives it the
/// original mtime. Returns whether `to` changed.
inline result<bool> restore_far_time(const owned_thing& from, const owned_thing& to) {
    const timespec &real = from.status.st_mtim, &known = to.status.st_mtim;
    const bool is_known_as = nanoseconds(real.tv_sec, real.tv_nsec) == nanoseconds(known.tv_sec, known.tv_nsec);
    if (!is_known_as || (real.tv_sec == known.tv_sec && real.tv_nsec == known.tv_nsec)) return false;
    const std::array<timespec, 2> times{timespec{0, UTIME_OMIT}, real};
    if (::utimensat(to.dir, to.name, times.data(), AT_SYMLINK_NOFOLLOW) != 0)
        return {boost::system::in_place_error, file_error(errno)};
    return true;
}

/// Restores the permissions, which setting an ACL changes.
inline result<> restore_mode(const owned_thing& of, int parent, std::uint32_t more_bits = 0, bool is_new = false) {
    if (S_ISLNK(of.status.st_mode)) return {};
    return set_permissions(of.attributes, of.mode | more_bits, parent, is_new);
}

}  // namespace detail

LOCKSTEP_DECL result<> posix_file_system::set_mode_in(const directory& parent, file& f, std::uint32_t mode) {
    return detail::set_permissions(detail::attribute_access(f.native_handle()), mode, parent.native_handle());
}

LOCKSTEP_DECL result<> posix_file_system::set_mode_in(const directory& parent, const directory& dir,
                                                      std::uint32_t mode) {
    return detail::set_permissions(detail::attribute_access(dir.native_handle()), mode, parent.native_handle());
}

LOCKSTEP_DECL result<attributes_given> posix_file_system::copy_attributes(const directory& from, std::string_view name,
                                                                          const directory& to,
                                                                          std::string_view new_name) {
    const detail::c_name source(name), target(new_name);
    if (!source || !target) return source ? target.error() : source.error();
    const auto old = detail::find_thing(from.native_handle(), source.get());
    if (!old) return old.error();
    // Without /proc, the attributes of a file that cannot be opened are unknown. Replacing the file would lose them.
    if (old->attributes.error() != 0 && !S_ISLNK(old->status.st_mode)) return file_error(old->attributes.error());
    const auto fresh = detail::find_thing(to.native_handle(), target.get());
    if (!fresh) return fresh.error();

    const bool same_type = (old->status.st_mode & S_IFMT) == (fresh->status.st_mode & S_IFMT);
    std::vector<std::string> names = same_type ? detail::attribute_names(old->attributes) : std::vector<std::string>{};
    attributes_given given;
    given.rights_dropped = std::binary_search(names.begin(), names.end(), detail::capabilities);
    const auto removed = detail::remove_other_attributes(*fresh, names);
    if (!removed) return removed.error();
    given.changed = *removed;
    // Setting a user attribute needs write permission, even for the owner. Copying the ACL removes that permission
    // again, so the ACL is copied last.
    if (!names.empty() && (fresh->mode & S_IWUSR) == 0) {
        LOCKSTEP_TRY(detail::restore_mode(*fresh, from.native_handle(), S_IWUSR));
        given.changed = true;
    }
    std::partition(names.begin(), names.end(), [](const std::string& each) { return each != detail::access_acl; });
    for (const std::string& each : names) {
        if (!detail::is_copied(each)) continue;
        const auto copied = detail::copy_attribute(old->attributes, each.c_str(), fresh->attributes, each.c_str());
        if (!copied && detail::is_required(each)) return copied.error();
        given.changed = given.changed || (copied && *copied);
    }
    if (given.changed) LOCKSTEP_TRY(detail::restore_mode(*fresh, from.native_handle()));
    const auto timed = detail::restore_far_time(*old, *fresh);
    if (!timed) return timed.error();
    given.changed = given.changed || *timed;
    given.changed = given.changed || !detail::has_owner(*fresh, old->status.st_uid, old->status.st_gid);
    LOCKSTEP_TRY(detail::give_owner(*fresh, old->status.st_uid, old->status.st_gid));
    return given;
}

LOCKSTEP_DECL result<attributes_given>
posix_file_system::inherit_attributes(const directory& parent, const directory& to, std::string_view new_name) {
    const detail::c_name target(new_name);
    if (!target) return target.error();
    const auto above = detail::find_thing(parent.native_handle(), "");
    if (!above) return above.error();
    const auto fresh = detail::find_thing(to.native_handle(), target.get());
    if (!fresh) return fresh.error();

    const bool is_directory = S_ISDIR(fresh->status.st_mode), is_link = S_ISLNK(fresh->status.st_mode);
    const std::vector<std::string> names =
        is_link ? std::vector<std::string>{} : detail::attribute_names(above->attributes);
    const bool hands_on_acl = std::binary_search(names.begin(), names.end(), detail::default_acl);
    std::vector<std::string> wanted;
    if (hands_on_acl) wanted.push_back(detail::access_acl);
    if (hands_on_acl && is_directory) wanted.push_back(detail::default_acl);
    const auto removed = detail::remove_other_attributes(*fresh, wanted);
    if (!removed) return removed.error();
    attributes_given given{*removed || hands_on_acl, false};
    for (const std::string& each : wanted)
        LOCKSTEP_TRY(detail::copy_attribute(above->attributes, detail::default_acl, fresh->attributes, each.c_str()));

    const bool hands_on_group = (above->status.st_mode & S_ISGID) != 0;
    const bool gets_bit = hands_on_group && is_directory;
    if (given.changed || gets_bit)
        LOCKSTEP_TRY(detail::restore_mode(*fresh, parent.native_handle(), gets_bit ? S_ISGID : 0, /*is_new=*/true));
    given.changed = given.changed || gets_bit;
    if (!hands_on_group || detail::has_owner(*fresh, fresh->status.st_uid, above->status.st_gid)) return given;
    // If this node is not a member of the group, the file keeps the node's own group.
    given.changed = detail::give_owner(*fresh, fresh->status.st_uid, above->status.st_gid).has_value() || given.changed;
    return given;
}

}  // namespace lockstep::os
