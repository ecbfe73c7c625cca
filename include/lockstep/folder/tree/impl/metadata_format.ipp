// The one encoding of metadata, for commands, snapshots, the journal and the history.
#pragma once

#include <lockstep/folder/tree/metadata.hpp>

#include <bit>
#include <utility>

namespace lockstep::folder {
namespace detail {

/// These share the first byte with the known parts.
inline constexpr unsigned setgid_flag = 8, oversized_flag = 16;

inline void append_account(byte_buffer& to, const system_account& a) {
    append_le(to, a.number);
    append_text(to, a.name);
}

inline system_account read_account(byte_reader& from) { return {from.number<std::uint32_t>(), from.text()}; }

/// Reads a number, and calls `read_one` that often, or until the bytes end.
template <class Read>
void read_counted(byte_reader& from, Read read_one) {
    for (auto left = from.number<std::uint32_t>(); left != 0 && !from.failed(); --left) read_one();
}

inline void append_acl(byte_buffer& to, const acl_entries& list) {
    append_le(to, static_cast<std::uint32_t>(list.size()));
    for (const acl_entry& e : list) {
        append_le(to, std::to_underlying(e.tag));
        append_account(to, e.who);
        append_le(to, e.rights);
    }
}

inline acl_entries read_acl(byte_reader& from) {
    acl_entries list;
    read_counted(from, [&] {
        const auto tag = from.number<std::uint8_t>();
        if (!std::has_single_bit(tag) || tag > std::to_underlying(acl_tag::others)) from.fail();
        list.push_back({static_cast<acl_tag>(tag), read_account(from), from.number<std::uint8_t>()});
    });
    return list;
}

inline file_xattrs read_xattrs(byte_reader& from) {
    file_xattrs all;
    read_counted(from, [&] {
        std::string name = from.text();
        if (!all.empty() && name <= all.rbegin()->first) from.fail();
        all.emplace(std::move(name), from.text());
    });
    return all;
}

inline std::uint8_t flags_of(const file_metadata& value) noexcept {
    return static_cast<std::uint8_t>(value.known() | (value.acls && value.acls->setgid ? setgid_flag : 0) |
                                     (value.xattrs && !value.oversized.empty() ? oversized_flag : 0));
}

}  // namespace detail

LOCKSTEP_DECL void append_metadata(byte_buffer& to, const file_metadata& value) {
    append_le(to, detail::flags_of(value));
    if (value.owner) {
        detail::append_account(to, value.owner->user);
        detail::append_account(to, value.owner->group);
    }
    if (value.acls) {
        detail::append_acl(to, value.acls->access);
        detail::append_acl(to, value.acls->defaults);
    }
    if (!value.xattrs) return;
    append_le(to, static_cast<std::uint32_t>(value.xattrs->size()));
    for (const auto& [name, bytes] : *value.xattrs) {
        append_text(to, name);
        append_text(to, bytes);
    }
    if (value.oversized.empty()) return;
    append_le(to, static_cast<std::uint32_t>(value.oversized.size()));
    for (const std::string& name : value.oversized) append_text(to, name);
}

LOCKSTEP_DECL file_metadata read_metadata(byte_reader& from) {
    const unsigned flags = from.number<std::uint8_t>();
    file_metadata value;
    if ((flags & owner_part) != 0) value.owner = file_owner{detail::read_account(from), detail::read_account(from)};
    if ((flags & acls_part) != 0)
        value.acls = file_acls{detail::read_acl(from), detail::read_acl(from), (flags & detail::setgid_flag) != 0};
    if ((flags & xattrs_part) != 0) value.xattrs = detail::read_xattrs(from);
    if ((flags & detail::oversized_flag) != 0)
        detail::read_counted(from, [&] { value.oversized.push_back(from.text()); });
    if (detail::flags_of(value) != flags) from.fail();
    return value;
}

}  // namespace lockstep::folder
