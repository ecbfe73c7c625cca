// Changes the owner, ACLs and attributes of an open file. At no moment does the file grant a right that neither its
// old nor its new version grants. Blocking.
#pragma once

#include <lockstep/concepts/metadata.hpp>
#include <lockstep/folder/mirror/local/missing_accounts.hpp>
#include <lockstep/folder/tree/entry.hpp>

namespace lockstep::sync::detail {

inline constexpr std::uint32_t setgid_bit = 02000, owner_writes = 0200;

/// What a file on this disk has, or is to get.
struct disk_rights {
    std::uint32_t mode = 0;  ///< as in file_status
    file_metadata metadata{};

    bool has_acl() const noexcept { return metadata.acls && !metadata.acls->access.empty(); }
};

/// The mode during a change. An ACL may deny somebody a right that the mode grants, so it leaves only the owner's bits.
inline std::uint32_t mode_between(const disk_rights& from, const disk_rights& to) noexcept {
    const std::uint32_t common = from.mode & to.mode & (from.has_acl() || to.has_acl() ? 06700u : 06777u);
    return common | ((from.mode | to.mode) & folder::sticky_bit);
}

inline acl_entries whole_access_acl(const disk_rights& of) {
    acl_entries list = entries_below_owner(of.mode, of.has_acl() ? of.metadata.acls->access : acl_entries());
    list.insert(list.begin(), acl_entry{acl_tag::owner, {}, static_cast<std::uint8_t>(of.mode >> 6 & 7)});
    return list;
}

/// The rights of a file that has `now`, and gets `mode` and the known parts of `wanted`.
inline disk_rights rights_after(const disk_rights& now, file_type type, std::uint32_t mode,
                                const file_metadata& wanted) {
    disk_rights next{mode, *folder::edited(now.metadata.with(wanted.known() & now.metadata.known(), wanted), mode)};
    if (type == file_type::directory && next.metadata.acls)
        next.mode = (mode & ~setgid_bit) | (next.metadata.acls->setgid ? setgid_bit : 0);
    else if ((now.metadata.differences(next.metadata) & ~xattrs_part) != 0) next.mode &= 0777;
    return next;
}

/// Sets owner, ACLs and mode. Precondition: both sides know the owner, and also the ACLs unless the file is a link.
template <stores_metadata FileSystem>
result<> set_rights(FileSystem& fs, typename FileSystem::file& file, const disk_rights& from, const disk_rights& to) {
    const bool changes_owner = from.metadata.owner != to.metadata.owner;
    if (!to.metadata.acls) return changes_owner ? fs.set_owner(file, *to.metadata.owner) : result<>();
    const file_acls &old = *from.metadata.acls, &next = *to.metadata.acls;
    const bool uses_acl = from.has_acl() || to.has_acl();
    const bool narrows = changes_owner || (uses_acl && (from.mode ^ to.mode) > 0777);
    const std::uint32_t between = narrows ? mode_between(from, to) : from.mode;

    if (narrows && (uses_acl || between != from.mode)) LOCKSTEP_TRY(fs.set_mode_and_mask(file, between));
    if (changes_owner) LOCKSTEP_TRY(fs.set_owner(file, *to.metadata.owner));
    if (old.defaults != next.defaults) LOCKSTEP_TRY(fs.set_acl(file, acl_kind::defaults, next.defaults));
    if (uses_acl && (narrows || old.access != next.access || from.mode != to.mode))
        LOCKSTEP_TRY(fs.set_acl(file, acl_kind::access, whole_access_acl(to)));
    // The ACL has set the permissions. A needless call could mix with a chmod that a user has just made.
    const bool has_mode = uses_acl ? (between ^ to.mode) <= 0777 : between == to.mode;
    return has_mode ? result<>() : fs.set_mode(file, to.mode);
}

/// Returns the attributes that the file has afterwards. One that the disk refuses stays as it was.
template <stores_metadata FileSystem>
result<file_xattrs> set_xattrs(FileSystem& fs, typename FileSystem::file& file, std::uint32_t mode,
                               const file_xattrs& from, const file_xattrs& to) {
    if (from == to) return from;
    const bool opens = (mode & owner_writes) == 0 && !fs.may_set_owners() && fs.set_mode(file, mode | owner_writes);
    file_xattrs now = from;
    error_code failure;
    const auto set = [&](const std::string& name, const std::string* value) {
        const error_code why = fs.set_xattr(file, name, value).error();
        if (lockstep::detail::is_transient(why)) failure = why;
        return !why;
    };
    for (const auto& [name, value] : from)
        if (!to.contains(name) && set(name, nullptr)) now.erase(name);
    for (const auto& [name, value] : to)
        if ((!from.contains(name) || from.at(name) != value) && set(name, &value)) now[name] = value;
    if (opens) LOCKSTEP_TRY(fs.set_mode(file, mode));
    if (failure) return failure;
    return now;
}

/// Returns the metadata that the file has afterwards, unless a user has changed it meanwhile. Sets the mode only along
/// with owners. After an error, the file may be between the two versions.
template <stores_metadata FileSystem>
result<file_metadata> set_metadata(FileSystem& fs, typename FileSystem::file& file, const disk_rights& from,
                                   const disk_rights& to) {
    file_metadata stored = to.metadata;
    if (stored.owner) LOCKSTEP_TRY(set_rights(fs, file, from, to));
    if (const metadata_parts changed = from.metadata.differences(stored) & ~xattrs_part; changed != 0) {
        // Some file systems ignore these calls without an error.
        const auto now = fs.read_metadata(file, changed);
        if (!now) return now.error();
        if (now->differences(from.metadata) != changed) return make_error_code(errc::rights_refused);
    }
    if (!stored.xattrs || !from.metadata.xattrs) return stored;
    auto xattrs = set_xattrs(fs, file, stored.owner ? to.mode : from.mode, *from.metadata.xattrs, *stored.xattrs);
    if (!xattrs) return xattrs.error();
    stored.xattrs = std::move(*xattrs);
    stored.oversized = from.metadata.oversized;
    return stored;
}

template <stores_metadata FileSystem>
result<disk_rights> read_rights(FileSystem& fs, typename FileSystem::file& file, metadata_parts parts) {
    const auto status = fs.status(file);
    if (!status) return status.error();
    auto metadata = fs.read_metadata(file, parts);
    if (!metadata) return metadata.error();
    return disk_rights{status->mode, std::move(*metadata)};
}

}  // namespace lockstep::sync::detail
