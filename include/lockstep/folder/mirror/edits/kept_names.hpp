// Keeps the names of accounts that this machine has lost since it wrote a path, as by `userdel`. Does no I/O.
// The disk still has their numbers. Sent without the name, an entry that denies would no longer do so on other servers.
// Likewise, a bare number that another node has sent keeps its sender, which may yet add the name.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <optional>

namespace lockstep::sync::detail {

/// `now` has names, and `before` is what the disk had for `committed`. An entry without a name that no user has changed
/// is one of the committed entries that `now` lacks. Of those with equal rights, it does not matter which.
inline void keep_names(acl_entries& now, const acl_entries& before, const acl_entries& committed) {
    for (acl_entry& e : now) {
        const auto is_nameless = [&](const acl_entry& other) {
            return other.tag == e.tag && other.rights == e.rights && is_bare(other.who) &&
                   std::ranges::contains(before, acl_entry{other.tag, {other.who.number}, other.rights}) &&
                   std::ranges::none_of(committed, [&](const acl_entry& c) { return is_same_subject(c, other); });
        };
        const auto is_lacking = [&](const acl_entry& c) {
            return c.tag == e.tag && c.rights == e.rights &&
                   std::ranges::none_of(now, [&](const acl_entry& other) { return is_same_subject(c, other); });
        };
        // If more are lacking, a user has removed one, which must not return.
        if (is_nameless(e) && std::ranges::count_if(committed, is_lacking) == std::ranges::count_if(now, is_nameless))
            e = *std::ranges::find_if(committed, is_lacking);
    }
    std::sort(now.begin(), now.end());
}

/// The bare account of `known` that this machine has written with the number of `now`.
inline std::optional<system_account> as_sent_before(account_kind kind, const system_account& now,
                                                    const file_metadata& known, const shared_fit& fit) {
    std::optional<system_account> sent;
    for_each_account(known, [&](account_kind other_kind, const system_account& other) {
        if (other_kind == kind && other.number == now.number && is_bare(other) && !fit.misses(kind, other))
            sent = other;
    });
    return sent;
}

/// `found` with the names and senders that the cluster has for its entry, or for its directory. Nothing if that makes no
/// difference. For paths with stand-ins, see fitted_edits.hpp.
inline std::optional<finding> with_kept_names(const finding& found, const local_tree& local,
                                              const folder::tree& committed) {
    const folder::shared_metadata& on_disk = found.metadata.named;
    bool has_bare_number = false;
    for_each_account(*on_disk, [&](account_kind, const system_account& a) { has_bare_number |= is_bare(a); });
    if (!has_bare_number || found.metadata.fit) return std::nullopt;
    file_metadata named = *on_disk;
    const known_record old = local.find(found.entry), parent = local.find_path(split_path(found.path).parent);
    const auto has_acls = [&](const known_record& r) {
        return named.acls && r && !r->fit && r->seen->acls && r->metadata->acls;
    };
    if (has_acls(old)) {
        keep_names(named.acls->access, old->seen->acls->access, old->metadata->acls->access);
        keep_names(named.acls->defaults, old->seen->acls->defaults, old->metadata->acls->defaults);
    }
    if (has_acls(parent))
        for (acl_entries* const list : {&named.acls->access, &named.acls->defaults})
            keep_names(*list, parent->seen->acls->defaults, parent->metadata->acls->defaults);

    // A server that joins with a copy has no records. With two senders, equal private files would not be merged.
    const auto twin = old && old->seen->owner ? std::nullopt : committed.resolve(found.path);
    const folder::entry* const twin_entry = twin ? committed.find(*twin) : nullptr;
    named.change_accounts([&](account_kind kind, system_account& a) {
        if (!is_bare(a)) return;
        auto sent = twin_entry ? as_sent_before(kind, a, *twin_entry->metadata, {}) : std::nullopt;
        if (!sent && old) sent = as_sent_before(kind, a, *old->metadata, old->fit);
        if (!sent && parent) sent = as_sent_before(kind, a, *parent->metadata, parent->fit);
        if (sent) a = std::move(*sent);
    });
    if (named == *on_disk) return std::nullopt;
    finding kept = found;
    kept.metadata.named = std::move(named);
    return kept;
}

}  // namespace lockstep::sync::detail
