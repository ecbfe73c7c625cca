// Accounts that have a number but no name, and the names that a node adds to them later. Pure.
#pragma once

#include <lockstep/folder/mirror/local/local_record.hpp>

#include <compare>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sync {

struct bare_account {
    account_kind kind = account_kind::user;
    std::uint32_t number = 0;

    /// Such as "user 1001".
    std::string text() const { return (kind == account_kind::user ? "user " : "group ") + std::to_string(number); }
    friend auto operator<=>(const bare_account&, const bare_account&) = default;
};
using bare_accounts = std::set<bare_account>;

/// Calls visit(account_kind, const system_account&) for each user and group.
template <class Visit>
void for_each_account(const file_metadata& value, Visit visit) {
    if (value.owner) {
        visit(account_kind::user, value.owner->user);
        visit(account_kind::group, value.owner->group);
    }
    if (!value.acls) return;
    for (const acl_entries* const list : {&value.acls->access, &value.acls->defaults})
        for (const acl_entry& e : *list)
            if (e.has_account()) visit(e.tag == acl_tag::user ? account_kind::user : account_kind::group, e.who);
}

/// Root needs no name.
inline bool is_bare(const system_account& a) noexcept { return a.number != 0 && !folder::has_name(a); }

inline bool is_sent_bare_by(node_id sender, const system_account& a) {
    return is_bare(a) && a == folder::bare_number(a.number, sender);
}

/// The numbers for which `sender` must still send names.
inline bare_accounts owed_by(node_id sender, const file_metadata& value) {
    bare_accounts all;
    for_each_account(value, [&](account_kind kind, const system_account& a) {
        if (is_sent_bare_by(sender, a)) all.insert({kind, a.number});
    });
    return all;
}

/// Gives the bare numbers of `sender` the names that they have in `named`. Returns the parts of `record` that change.
inline metadata_parts add_late_names(node_id sender, local_record& record, const file_metadata& named) {
    file_metadata value = *record.metadata;
    value.change_accounts([&](account_kind kind, system_account& bare) {
        if (!is_sent_bare_by(sender, bare)) return;
        for_each_account(named, [&](account_kind other_kind, const system_account& other) {
            if (other_kind == kind && other.number == bare.number && folder::has_name(other)) bare = other;
        });
    });
    const metadata_parts changed = value.differences(*record.metadata);
    if (changed == 0) return 0;
    detail::join_repeated_entries(value);
    record.metadata = std::move(value);
    return changed;
}

inline bool has_late_names(node_id sender, const local_record& record, const file_metadata& named) {
    if (owed_by(sender, *record.metadata).empty()) return false;
    local_record copy = record;
    return add_late_names(sender, copy, named) != 0;
}

}  // namespace lockstep::sync
