// posix_file_system: reads and sets replicated owners, ACLs and attributes. All calls work on descriptors, so a rename
// or a link cannot redirect them.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <set>

namespace lockstep::os {
namespace detail {

inline constexpr std::uint32_t acl_format = 2, no_acl_account = ~std::uint32_t{0};

/// `read` is flistxattr() or fgetxattr(), without the first arguments. An attribute that has just gone gives `busy`.
template <class Read>
result<std::string> attribute_text(Read read) {
    std::string text;
    const ssize_t size = read_attribute(XATTR_SIZE_MAX, [&](std::size_t room) {
        text.resize(room);
        return read(text.data(), room);
    });
    if (size < 0) return errno == ENODATA ? make_error_code(errc::busy) : file_error(errno);
    return text.substr(0, static_cast<std::size_t>(size));
}

inline result<std::string> attribute_value(int fd, const char* name) {
    return attribute_text([&](char* out, std::size_t room) { return ::fgetxattr(fd, name, out, room); });
}

inline result<std::set<std::string>> listed_attributes(int fd) {
    const auto list = attribute_text([fd](char* out, std::size_t room) { return ::flistxattr(fd, out, room); });
    if (!list && list.error() != errc::unsupported) return list.error();
    std::set<std::string> names;
    for (std::size_t at = 0; list && at < list->size();) at += names.emplace(list->c_str() + at).first->size() + 1;
    return names;
}

inline result<> read_acl(int fd, const char* name, acl_entries& into) {
    const auto bytes = attribute_value(fd, name);
    if (!bytes) return bytes.error();
    byte_reader from(as_bytes(*bytes));
    if (from.number<std::uint32_t>() != acl_format) from.fail();
    while (from.left() != 0) {
        acl_entry& e = into.emplace_back();
        e.tag = static_cast<acl_tag>(from.number<std::uint16_t>());
        e.rights = static_cast<std::uint8_t>(from.number<std::uint16_t>());
        const auto number = from.number<std::uint32_t>();
        if (e.has_account()) e.who.number = number;
    }
    std::sort(into.begin(), into.end());
    return from.failed() ? result<>(make_error_code(errc::corrupt)) : result<>();
}

inline result<> read_acls(int fd, const std::set<std::string>& names, file_acls& into) {
    if (names.contains(access_acl)) LOCKSTEP_TRY(read_acl(fd, access_acl, into.access));
    if (names.contains(default_acl)) LOCKSTEP_TRY(read_acl(fd, default_acl, into.defaults));
    std::erase_if(into.access, [](const acl_entry& e) { return e.tag == acl_tag::owner || e.tag == acl_tag::others; });
    if (into.access.size() == 1) into.access.clear();  // it only repeats the mode
    return {};
}

/// The largest attributes give way at the limit.
inline result<> read_xattrs(int fd, const std::set<std::string>& names, file_metadata& into) {
    file_xattrs all;
    std::set<std::pair<std::size_t, std::string>> by_size;
    std::set<std::string> oversized;
    std::size_t bytes = 0;
    for (const std::string& name : names) {
        if (!is_replicated_xattr(name)) continue;
        auto value = attribute_value(fd, name.c_str());
        if (!value) return value.error() == errc::permission_denied ? result<>() : result<>(value.error());
        bytes += by_size.emplace(xattr_bytes(name, value->size()), name).first->first;
        all.emplace(name, std::move(*value));
        if (bytes <= xattrs_bytes_max) continue;
        const auto largest = by_size.extract(std::prev(by_size.end()));
        bytes -= largest.value().first;
        all.erase(largest.value().second);
        oversized.insert(largest.value().second);
    }
    into.xattrs = std::move(all);
    into.oversized.assign(oversized.begin(), oversized.end());
    return {};
}

/// The result of a call that sets an owner or an ACL. EINVAL: an account does not exist in this user namespace.
/// ENOSPC: ext4 also gives it for an ACL that exceeds one block.
inline result<> rights_set(int returned) {
    if (returned == 0) return {};
    if (errno == EDQUOT) return make_error_code(errc::quota_exceeded);
    for (const int refusal : {EPERM, EINVAL, EOPNOTSUPP, ENOSYS, EOVERFLOW, E2BIG, ENOSPC})
        if (errno == refusal) return make_error_code(errc::rights_refused);
    return file_error(errno);
}

}  // namespace detail

LOCKSTEP_DECL result<posix_file_system::file> posix_file_system::open_entry(const directory& dir,
                                                                            std::string_view name) {
    const detail::c_name checked(name);
    if (!checked && !name.empty()) return checked.error();
    const auto open_with = [&](int flags) {
        return detail::retry_interrupted([&] {
            return ::openat(dir.native_handle(), name.empty() ? "." : checked.get(), flags | O_NOFOLLOW | O_CLOEXEC);
        });
    };
    descriptor opened(open_with(O_RDONLY | O_NONBLOCK | O_NOCTTY));
    if (!opened && errno == ELOOP) opened.reset(open_with(O_PATH));
    if (!opened) return file_error(errno);
    return adopt_file(std::move(opened));
}

LOCKSTEP_DECL result<file_metadata> posix_file_system::read_metadata(const file& f, metadata_parts parts) {
    const int fd = f.native_handle();
    struct stat found{};
    if (::fstat(fd, &found) != 0) return file_error(errno);
    file_metadata value;
    if ((parts & owner_part) != 0) value.owner = file_owner{{found.st_uid}, {found.st_gid}};
    if (S_ISLNK(found.st_mode) || (parts & ~owner_part) == 0) return value;
    const auto names = detail::listed_attributes(fd);
    if (!names) return names.error();
    if ((parts & acls_part) != 0) {
        value.acls.emplace().setgid = S_ISDIR(found.st_mode) && (found.st_mode & S_ISGID) != 0;
        LOCKSTEP_TRY(detail::read_acls(fd, *names, *value.acls));
    }
    if ((parts & xattrs_part) != 0) LOCKSTEP_TRY(detail::read_xattrs(fd, *names, value));
    return value;
}

LOCKSTEP_DECL result<> posix_file_system::set_owner(file& f, const file_owner& owner) {
    return detail::rights_set(
        ::fchownat(f.native_handle(), "", owner.user.number, owner.group.number, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW));
}

LOCKSTEP_DECL result<> posix_file_system::set_mode_and_mask(file& f, std::uint32_t mode) {
    return detail::done(::fchmod(f.native_handle(), static_cast<mode_t>(mode)));
}

LOCKSTEP_DECL result<> posix_file_system::set_acl(file& f, acl_kind which, const acl_entries& acl) {
    const char* const name = which == acl_kind::access ? detail::access_acl : detail::default_acl;
    if (acl.empty()) return set_xattr(f, name, nullptr);
    byte_buffer bytes;
    append_le(bytes, detail::acl_format);
    for (const acl_entry& e : acl) {
        append_le(bytes, static_cast<std::uint16_t>(e.tag));
        append_le(bytes, std::uint16_t{e.rights});
        append_le(bytes, e.has_account() ? e.who.number : detail::no_acl_account);
    }
    return detail::rights_set(::fsetxattr(f.native_handle(), name, bytes.data(), bytes.size(), 0));
}

LOCKSTEP_DECL result<> posix_file_system::set_xattr(file& f, const std::string& name, const std::string* value) {
    if (value) return detail::done(::fsetxattr(f.native_handle(), name.c_str(), value->data(), value->size(), 0));
    if (::fremovexattr(f.native_handle(), name.c_str()) != 0 && errno != ENODATA) return file_error(errno);
    return {};
}

}  // namespace lockstep::os
