// Accounts that have a number but no name, and the names that a node adds to them later. Pure.
#pragma once

#include <lockstep/folder/mirror/local/local_record.hpp>

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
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

/// Root needs no name. A number that `fit` misses is another machine's, so it does not count.
inline bare_accounts bare_accounts_of(const file_metadata& value, const shared_fit& fit = {}) {
    bare_accounts all;
    for_each_account(value, [&](account_kind kind, const system_account& a) {
        if (a.name.empty() && a.number != 0 && !fit.misses(kind, a)) all.insert({kind, a.number});
    });
    return all;
}

/// The numbers for which this node must still send names. The record of a link lacks its metadata between a chown and the
/// step that makes the link anew.
inline bare_accounts owed_by(const local_record& record) {
    if (!record.owes_names) return {};
    return bare_accounts_of(record.metadata ? *record.metadata : *record.seen, record.fit);
}

/// Gives the bare accounts of `record` the names that their numbers have in `named`. Returns the parts that change.
inline metadata_parts add_late_names(local_record& record, const file_metadata& named) {
    if (!record.owes_names) return 0;
    file_metadata value = *record.metadata;
    value.change_accounts([&](account_kind kind, system_account& bare) {
        if (record.fit.misses(kind, bare)) return;
        for_each_account(named, [&](account_kind other_kind, const system_account& other) {
            if (bare.name.empty() && other_kind == kind && other.number == bare.number) bare = other;
        });
    });
    const metadata_parts changed = value.differences(*record.metadata);
    if (changed == 0) return 0;
    detail::join_repeated_entries(value);
    record.metadata = std::move(value);
    return changed;
}

inline bool has_late_names(const local_record& record, const file_metadata& named) {
    if (!record.owes_names) return false;
    local_record copy = record;
    return add_late_names(copy, named) != 0;
}

/// Whether the record keeps `owes_names` when it gets committed metadata. Another node may have sent other numbers.
inline bool still_owes_names(const local_record& record, const file_metadata& committed) {
    if (!record.owes_names) return false;
    const bare_accounts bare = bare_accounts_of(committed, record.fit);
    return !bare.empty() && std::ranges::includes(owed_by(record), bare);
}

/// The names that this node owes for entries without a local record. The node may yet write such an entry as a new file:
/// a conflict copy, or a removed file that another node has edited meanwhile.
class owed_names {
public:
    static constexpr std::size_t entries_max = 4096;

    /// `source` is the last record of the entry, or that of a conflict copy's original.
    void note(entry_id entry, const local_record& source) {
        bare_accounts owed = owed_by(source);
        by_entry_.erase(entry);
        if (owed.empty()) return;
        if (by_entry_.size() == entries_max) by_entry_.erase(by_entry_.begin());
        by_entry_.emplace(entry, std::move(owed));
    }

    /// Like still_owes_names(), for the first record of a file that the node writes.
    bool covers(const local_record& fresh) const {
        const auto owed = by_entry_.find(fresh.id);
        if (owed == by_entry_.end()) return false;
        const bare_accounts bare = bare_accounts_of(*fresh.metadata);
        return !bare.empty() && std::ranges::includes(owed->second, bare);
    }

private:
    std::map<entry_id, bare_accounts> by_entry_;
};

}  // namespace lockstep::sync
