// Fits the rights of a path to a machine that lacks some of its accounts, so that nobody there gains a right. Pure.
// A stand-in takes the place of a missing owner or group, and an ACL entry for a missing account is left out.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sync {

/// A user or group of the cluster that has no match on this machine.
struct missing_account {
    account_kind kind = account_kind::user;
    system_account who{};
    friend auto operator<=>(const missing_account&, const missing_account&) = default;
};
using missing_accounts = std::set<missing_account>;

/// Such as "user carol, group 1500".
inline std::string accounts_text(const missing_accounts& all) {
    std::string text;
    for (const auto& [kind, who] : all)
        text.append(text.empty() ? "" : ", ")
            .append(kind == account_kind::user ? "user " : "group ")
            .append(folder::account_text(who));
    return text;
}

/// What a path gets on this machine.
struct fitted_rights {
    std::uint32_t mode = 0;      ///< has no bit that the committed mode lacks
    file_metadata metadata{};    ///< in this machine's numbers
    missing_accounts missing{};  ///< if it is empty, the rights are the committed ones
};

/// Programs trust files of root, so root's stand-in is the highest of these numbers that has no account. Neither
/// distributions nor systemd hand them out, and a container's user namespace maps them.
inline constexpr std::uint32_t stand_in_number_max = 65533, stand_in_number_min = 65520;

namespace detail {

inline account_kind kind_of(const acl_entry& e) noexcept {
    return e.tag == acl_tag::user ? account_kind::user : account_kind::group;
}

/// The rights of the entry with this tag. A list without a mask limits nothing.
inline std::uint8_t rights_of(const acl_entries& list, acl_tag tag) noexcept {
    const auto found = std::ranges::find(list, tag, &acl_entry::tag);
    return found == list.end() ? std::uint8_t{7} : found->rights;
}

inline bool has_mask(const acl_entries& list) noexcept {
    return std::ranges::contains(list, acl_tag::mask, &acl_entry::tag);
}

/// The whole access ACL but for the owner's entry, which is never narrowed.
inline acl_entries entries_below_owner(std::uint32_t mode, acl_entries access) {
    if (access.empty()) access.push_back({acl_tag::owning_group, {}, static_cast<std::uint8_t>(mode >> 3 & 7)});
    access.push_back({acl_tag::others, {}, static_cast<std::uint8_t>(mode & 7)});
    return access;
}

/// Whether two entries are for the same account. Their numbers may be those of two machines.
inline bool is_same_subject(const acl_entry& a, const acl_entry& b) noexcept {
    return a.tag == b.tag && folder::is_same_account(a.who, b.who);
}

/// An ACL can have an account twice: by its name, and by the bare number that it had on a machine that lacked the name.
/// Once both are known to be the same, the account keeps the rights that both entries give.
inline void join_repeated_entries(file_metadata& value) {
    if (!value.acls) return;
    for (acl_entries* const list : {&value.acls->access, &value.acls->defaults}) {
        acl_entries joined;
        for (const acl_entry& e : *list) {
            const auto first = std::ranges::find_if(joined, [&](const acl_entry& j) { return is_same_subject(j, e); });
            if (first == joined.end()) joined.push_back(e);
            else first->rights = static_cast<std::uint8_t>(first->rights & e.rights);
        }
        *list = std::move(joined);
    }
}

inline void limit_entries(acl_entries& list, acl_tag tag, unsigned rights) noexcept {
    for (acl_entry& e : list)
        if (e.tag == tag) e.rights = static_cast<std::uint8_t>(e.rights & rights);
}

/// An entry can deny as well as grant. Without it, a user would count as a member of any group or as one of the others,
/// and a group's members would count as others. So those keep only what the entry had. The mask stays as it is, because
/// Linux ignores an ACL whose mask is empty.
inline void leave_out(acl_entries& list, const missing_accounts& missing) {
    const auto is_missing = [&](const acl_entry& e) {
        return e.has_account() && missing.contains({kind_of(e), e.who});
    };
    const unsigned mask = rights_of(list, acl_tag::mask);
    for (const acl_entry& e : acl_entries(list)) {
        if (!is_missing(e)) continue;
        limit_entries(list, acl_tag::others, e.rights & mask);
        if (e.tag != acl_tag::user) continue;
        limit_entries(list, acl_tag::owning_group, e.rights);
        limit_entries(list, acl_tag::group, e.rights);
    }
    std::erase_if(list, is_missing);
}

/// The members of the real group now count as others. The stand-in group may have members too, who counted as others or
/// as members of any named group.
inline void replace_owning_group(acl_entries& list) {
    limit_entries(list, acl_tag::others, rights_of(list, acl_tag::owning_group) & rights_of(list, acl_tag::mask));
    unsigned common = rights_of(list, acl_tag::others);
    for (const acl_entry& e : list)
        if (e.tag == acl_tag::group) common &= e.rights;
    limit_entries(list, acl_tag::owning_group, common);
}

/// Narrows the mode and the ACLs of `rights` for its missing accounts. A missing owner narrows nothing, since an owner
/// can give itself every right.
inline void narrow(fitted_rights& rights) {
    auto& [mode, value, missing] = rights;
    const bool lacks_group = value.owner && missing.contains({account_kind::group, value.owner->group});
    const bool has_acl = value.acls && !value.acls->access.empty();
    acl_entries access = entries_below_owner(mode, has_acl ? value.acls->access : acl_entries());
    leave_out(access, missing);
    if (lacks_group) replace_owning_group(access);
    mode &= ~077u | unsigned{rights_of(access, acl_tag::owning_group)} << 3 | rights_of(access, acl_tag::others);
    access.pop_back();
    if (has_acl) value.acls->access = std::move(access);
    if (!value.acls) return;

    // New files get the stand-in group by the setgid bit. Only a mask records what their creator has asked for.
    acl_entries& defaults = value.acls->defaults;
    leave_out(defaults, missing);
    if (lacks_group && value.acls->setgid && has_mask(defaults)) replace_owning_group(defaults);
}

template <class Match>
result<system_account> stand_in_for(account_kind kind, const file_owner& self, Match& match) {
    const system_account& own = kind == account_kind::user ? self.user : self.group;
    if (own.number != 0) return system_account{own.number};
    for (std::uint32_t number = stand_in_number_max; number >= stand_in_number_min; --number)
        if (auto found = match(kind, system_account{number}); found.error() != errc::unknown_account) return found;
    return make_error_code(errc::unknown_account);
}

}  // namespace detail

/// Translates committed rights for a process that runs as `self`. `match(account_kind, const system_account&)` returns
/// this machine's account, or unknown_account. Its other errors are returned, since the account may well exist.
template <class Match>
result<fitted_rights> fit_rights(std::uint32_t mode, file_metadata committed, const file_owner& self, Match match) {
    fitted_rights out{mode, std::move(committed)};
    error_code failure;
    // Asks for all accounts even after a failure, so that slow look-ups run together.
    out.metadata.change_accounts([&](account_kind kind, const system_account& who) {
        const error_code why = match(kind, who).error();
        if (why == errc::unknown_account) out.missing.insert({kind, who});
        else if (why) failure = why;
    });
    if (!out.missing.empty()) detail::narrow(out);
    out.metadata.change_accounts([&](account_kind kind, system_account& who) {
        if (failure) return;
        auto local = out.missing.contains({kind, who}) ? detail::stand_in_for(kind, self, match) : match(kind, who);
        if (local) who = std::move(*local);
        else failure = local.error();
    });
    if (failure) return failure;
    detail::join_repeated_entries(out.metadata);
    return out;
}

/// The `match` of an account_book. Lifetime: the book must outlive the function.
template <class Book>
auto matches_of(Book& book) {
    return [&book](account_kind kind, const system_account& who) -> result<system_account> {
        const bool is_user = kind == account_kind::user;
        const auto found = book.for_disk({.owner = is_user ? file_owner{.user = who} : file_owner{.group = who}});
        if (!found) return found.error();
        return is_user ? found->owner->user : found->owner->group;
    };
}

}  // namespace lockstep::sync
