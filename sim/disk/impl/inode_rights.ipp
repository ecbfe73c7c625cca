#pragma once

#include <sim/disk/accounts.hpp>
#include <sim/disk/inode_rights.hpp>

#include <algorithm>
#include <charconv>
#include <utility>

namespace lockstep::sim {
namespace detail {

inline std::uint8_t rwx_at(std::uint32_t mode, unsigned shift) { return static_cast<std::uint8_t>(mode >> shift & 7); }
inline bool has_mask(const acl_entries& list) { return std::ranges::contains(list, acl_tag::mask, &acl_entry::tag); }
inline std::uint8_t& rights_of(acl_entries& list, acl_tag tag) {
    return std::ranges::find(list, tag, &acl_entry::tag)->rights;
}

/// Calls change(rights, their bits in `mode`) for the three entries that stat() shows.
template <class Change>
void change_classes(acl_entries& whole, std::uint32_t mode, Change change) {
    change(rights_of(whole, acl_tag::owner), rwx_at(mode, 6));
    change(rights_of(whole, has_mask(whole) ? acl_tag::mask : acl_tag::owning_group), rwx_at(mode, 3));
    change(rights_of(whole, acl_tag::others), rwx_at(mode, 0));
}

struct visitor {
    std::uint32_t user;
    unsigned groups;  ///< one bit for each of known_accounts, and the last for any other group, such as a stand-in

    bool is_in(std::uint32_t group) const {
        return (groups >> (std::ranges::find(known_accounts, group, &known_account::number) - known_accounts) & 1) != 0;
    }
};

/// For anybody but the owner. Linux ignores an ACL whose mask is empty.
inline unsigned rwx_for(const visitor& who, const inode_rights& file) {
    const acl_entries& list = file.metadata.access;
    const unsigned mask = list.empty() ? 0u : list.back().rights;
    bool is_in_group = who.is_in(file.metadata.group);
    unsigned of_groups = is_in_group ? rwx_at(file.mode, 3) : 0u;
    for (const acl_entry& e : list) {
        if (mask == 0) break;
        if (e.tag == acl_tag::user && e.who.number == who.user) return e.rights & mask;
        if (e.tag != acl_tag::group || !who.is_in(e.who.number)) continue;
        is_in_group = true;
        of_groups |= e.rights & mask;
    }
    return is_in_group ? of_groups : rwx_at(file.mode, 0);
}

/// An owner can give itself every right.
inline unsigned granted_to(const visitor& who, const inode_rights& file) {
    constexpr unsigned writes = 2, removes_files_of_others = 8;
    if (who.user == file.metadata.user) return ~0u;
    const unsigned rwx = rwx_for(who, file);
    return (rwx & writes) != 0 && (file.mode & sticky_mode) == 0 ? rwx | removes_files_of_others : rwx;
}

inline std::string acl_text(const acl_entries& list, const std::string& prefix) {
    std::string text = list.empty() ? "" : ",";
    for (const acl_entry& e : list) {
        const char* const kind = e.tag <= acl_tag::user    ? "u:"
                                 : e.tag <= acl_tag::group ? "g:"
                                 : e.tag == acl_tag::mask  ? "m:"
                                                           : "o:";
        text += " " + prefix + kind + (e.has_account() ? word_for_account(e.who.number) : "") + ":";
        for (const int bit : {2, 1, 0}) text += (e.rights >> bit & 1) != 0 ? "xwr"[bit] : '-';
    }
    return text;
}

}  // namespace detail

LOCKSTEP_DECL acl_entries inode_rights::access_acl() const {
    acl_entries whole = metadata.access;
    if (whole.empty()) whole.push_back({acl_tag::owning_group, {}, detail::rwx_at(mode, 3)});
    whole.insert(whole.begin(), acl_entry{acl_tag::owner, {}, detail::rwx_at(mode, 6)});
    whole.push_back({acl_tag::others, {}, detail::rwx_at(mode, 0)});
    return whole;
}

LOCKSTEP_DECL void inode_rights::set_access_acl(acl_entries whole) {
    const auto bits = [&](acl_tag tag) -> std::uint32_t { return detail::rights_of(whole, tag); };
    const bool is_extended = detail::has_mask(whole);
    const std::uint32_t of_group = bits(acl_tag::owning_group) & (is_extended ? bits(acl_tag::mask) : 7);
    mode = (mode & 07000) | bits(acl_tag::owner) << 6 | of_group << 3 | bits(acl_tag::others);
    metadata.access = is_extended ? acl_entries(whole.begin() + 1, whole.end() - 1) : acl_entries();
}

LOCKSTEP_DECL void inode_rights::chmod(std::uint32_t bits) {
    mode = bits & 07777;
    if (metadata.access.empty()) return;
    acl_entries whole = access_acl();
    detail::change_classes(whole, bits, [](std::uint8_t& rights, std::uint8_t wanted) { rights = wanted; });
    set_access_acl(std::move(whole));
}

LOCKSTEP_DECL void inode_rights::set_permissions(std::uint32_t bits) {
    const std::uint8_t of_group = detail::rwx_at(bits, 3);
    if (detail::rwx_at(mode, 3) != of_group) chmod(bits);
    if (detail::rwx_at(mode, 3) != of_group) detail::rights_of(metadata.access, acl_tag::owning_group) = of_group;
    mode = bits & 07777;
}

LOCKSTEP_DECL inode_rights inode_rights::of_new_entry(file_type type, std::uint32_t bits) const {
    inode_rights made{bits & 07777};
    if ((mode & setgid_mode) != 0) made.metadata.group = metadata.group;
    if (type == file_type::directory) {
        made.mode |= mode & setgid_mode;
        made.metadata.defaults = metadata.defaults;
    }
    if (type == file_type::symlink || metadata.defaults.empty()) return made;
    acl_entries whole = metadata.defaults;
    detail::change_classes(whole, bits, [](std::uint8_t& rights, std::uint8_t wanted) { rights &= wanted; });
    made.set_access_acl(std::move(whole));
    return made;
}

LOCKSTEP_DECL bool inode_rights::names(std::uint32_t account) const {
    const auto is_its_entry = [account](const acl_entry& e) { return e.has_account() && e.who.number == account; };
    return metadata.user == account || metadata.group == account ||
           std::ranges::any_of(metadata.access, is_its_entry) || std::ranges::any_of(metadata.defaults, is_its_entry);
}

LOCKSTEP_DECL bool inode_rights::is_within(const inode_rights& other) const {
    constexpr std::uint32_t nobody = 65534;  // stands in for root, who may do everything anyway
    if (*this == other) return true;
    const bool has_fewer_bits = (mode & ~other.mode & 077) == 0 && (other.mode & ~mode & sticky_mode) == 0;
    if (has_fewer_bits && metadata.access.empty() && metadata == other.metadata) return true;  // saves time
    for (const known_account& user : known_accounts) {
        for (unsigned groups = 0; groups < 2u << std::size(known_accounts); ++groups) {
            const detail::visitor who{user.number == 0 ? nobody : user.number, groups};
            if ((detail::granted_to(who, *this) & ~detail::granted_to(who, other)) != 0) return false;
        }
    }
    return true;
}

LOCKSTEP_DECL std::string inode_rights::text() const {
    char octal[12];
    std::string all = "mode " + std::string(octal, std::to_chars(octal, octal + sizeof octal, mode, 8).ptr);
    if (metadata.user != 0 || metadata.group != 0)
        all += ", " + word_for_account(metadata.user) + ":" + word_for_account(metadata.group);
    all += detail::acl_text(metadata.access, "") + detail::acl_text(metadata.defaults, "d:");
    for (const auto& [name, value] : metadata.xattrs) all += ", " + name + "=" + value;
    return all;
}

}  // namespace lockstep::sim
