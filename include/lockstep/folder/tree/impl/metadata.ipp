// Compares, edits and checks metadata.
#pragma once

#include <lockstep/folder/tree/metadata.hpp>

namespace lockstep::folder {
namespace detail {

/// Leaves of each account only the field by which it is matched.
inline file_metadata as_matched(file_metadata value, owner_matching how) {
    value.change_accounts([how](account_kind, system_account& a) {
        if (how == owner_matching::numbers || a.number == 0) a.name.clear();
        else if (!a.name.empty()) a.number = 0;
    });
    return value;
}

inline std::size_t bytes_of(const file_xattrs& all) noexcept {
    std::size_t bytes = 0;
    for (const auto& [name, value] : all) bytes += xattr_bytes(name, value.size());
    return bytes;
}

inline void edit_xattrs(file_xattrs& all, const std::vector<std::string>& names, const file_xattrs& from) {
    std::size_t bytes = bytes_of(all);
    const auto bytes_in = [](const file_xattrs& some, const std::string& name) {
        return some.contains(name) ? xattr_bytes(name, some.at(name).size()) : 0;
    };
    for (const bool may_grow : {false, true}) {  // the first round makes room
        for (const std::string& name : names) {
            const std::size_t after = bytes - bytes_in(all, name) + bytes_in(from, name);
            if (after > (may_grow ? xattrs_bytes_max : bytes)) continue;
            bytes = after;
            if (from.contains(name)) all[name] = from.at(name);
            else all.erase(name);
        }
    }
}

inline void fit_mask(acl_entries& access, std::uint32_t mode) {
    const auto group = std::ranges::find(access, acl_tag::owning_group, &acl_entry::tag);
    const auto mask = std::ranges::find(access, acl_tag::mask, &acl_entry::tag);
    const auto rights = static_cast<std::uint8_t>(mode >> 3 & 7);
    if (group == access.end() || mask == access.end() || (group->rights & mask->rights) == rights) return;
    mask->rights = rights;
    group->rights |= rights;
}

/// To chown(), the highest number means "no change".
inline bool is_valid(const system_account& a) noexcept {
    return a.number != ~std::uint32_t{0} && a.name.size() <= account_name_bytes_max && a.name.find('\0') == a.name.npos;
}

inline bool is_valid(const acl_entries& list, acl_kind kind) noexcept {
    if (list.empty()) return true;
    const auto is_wrong = [](const acl_entry& e) {
        return e.rights > 7 || (e.has_account() ? !is_valid(e.who) : e.who != system_account{});
    };
    if (!std::is_sorted(list.begin(), list.end()) || std::ranges::any_of(list, is_wrong)) return false;
    const auto count = [&](acl_tag tag) { return std::ranges::count(list, tag, &acl_entry::tag); };
    const int of_mode = kind == acl_kind::defaults ? 1 : 0;
    const bool needs_mask = kind == acl_kind::access || std::ranges::any_of(list, &acl_entry::has_account);
    return count(acl_tag::owner) == of_mode && count(acl_tag::others) == of_mode && count(acl_tag::owning_group) == 1 &&
           (needs_mask ? count(acl_tag::mask) == 1 : count(acl_tag::mask) <= 1);
}

inline bool is_valid(const file_acls& acls) noexcept {
    constexpr std::size_t entry_bytes = 10;
    std::size_t bytes = 0;
    for (const acl_entries* const list : {&acls.access, &acls.defaults})
        for (const acl_entry& e : *list) bytes += entry_bytes + e.who.name.size();
    return bytes <= acls_bytes_max && is_valid(acls.access, acl_kind::access) &&
           is_valid(acls.defaults, acl_kind::defaults);
}

inline bool is_valid(const file_xattrs& all) noexcept {
    return bytes_of(all) <= xattrs_bytes_max &&
           std::ranges::all_of(all, [](const auto& one) { return is_replicated_xattr(one.first); });
}

}  // namespace detail

LOCKSTEP_DECL shared_metadata recent_metadata::share(const shared_metadata& value) {
    if (!value) return {};
    const auto slot = std::find(values_.begin(), values_.end() - 1, value);
    if (*slot != value) *slot = value;
    std::rotate(values_.begin(), slot, slot + 1);
    return values_.front();
}

LOCKSTEP_DECL metadata_parts metadata_scope::outdated(const shared_metadata& present,
                                                      const shared_metadata& wanted) const {
    if (empty() || present == wanted) return 0;
    const metadata_parts other = detail::as_matched(*present, owners).differences(detail::as_matched(*wanted, owners));
    return parts() & wanted->known() & (other | ~present->known());
}

LOCKSTEP_DECL shared_metadata edited(const shared_metadata& old, std::uint32_t mode, const metadata_changes& changes,
                                     const file_metadata& from) {
    if (changes.empty() && (!old->acls || old->acls->access.empty())) return old;
    file_metadata value = old->with(changes.sets | (changes.offers & ~old->known()), from);
    if (!changes.xattrs.empty())
        detail::edit_xattrs(value.xattrs ? *value.xattrs : value.xattrs.emplace(), changes.xattrs, *from.xattrs);
    if (value.acls) detail::fit_mask(value.acls->access, mode);
    return value == *old ? old : shared_metadata(std::move(value));
}

LOCKSTEP_DECL bool well_formed(const file_metadata& value) noexcept {
    if (value.owner && !(detail::is_valid(value.owner->user) && detail::is_valid(value.owner->group))) return false;
    if (value.acls && !detail::is_valid(*value.acls)) return false;
    return value.oversized.empty() && (!value.xattrs || detail::is_valid(*value.xattrs));
}

LOCKSTEP_DECL bool well_formed(const metadata_changes& changes, const file_metadata& from) noexcept {
    const metadata_parts used = changes.sets | changes.offers | (changes.xattrs.empty() ? 0 : xattrs_part);
    return (used & ~from.known()) == 0 && std::ranges::all_of(changes.xattrs, is_replicated_xattr);
}

}  // namespace lockstep::folder
