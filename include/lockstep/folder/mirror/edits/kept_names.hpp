// Keeps the names of accounts that this machine has lost since it wrote a path, as by `userdel`. Does no I/O.
// The disk still has their numbers. Sent without the name, an entry that denies would no longer do so on other servers.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <algorithm>
#include <optional>

namespace lockstep::sync::detail {

/// `now` has names, and `before` is what the disk had for `committed`. An entry without a name that no user has changed
/// is one of the committed entries that `now` lacks. Of those with equal rights, it does not matter which.
inline void keep_names(acl_entries& now, const acl_entries& before, const acl_entries& committed) {
    for (acl_entry& e : now) {
        const auto is_nameless = [&](const acl_entry& other) {
            return other.tag == e.tag && other.rights == e.rights && std::ranges::contains(before, other) &&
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

/// `found` with the names that the cluster has for its entry, or for the defaults of its directory. Nothing if that makes
/// no difference. For paths with stand-ins, see fitted_edits.hpp.
inline std::optional<finding> with_kept_names(const finding& found, const local_tree& local) {
    const folder::shared_metadata& on_disk = found.metadata.named;
    if (!on_disk->acls || found.metadata.fit || bare_accounts_of(*on_disk).empty()) return std::nullopt;
    file_metadata named = *on_disk;
    const auto has_acls = [](const known_record& r) { return r && !r->fit && r->seen->acls && r->metadata->acls; };
    if (const known_record old = local.find(found.entry); has_acls(old)) {
        keep_names(named.acls->access, old->seen->acls->access, old->metadata->acls->access);
        keep_names(named.acls->defaults, old->seen->acls->defaults, old->metadata->acls->defaults);
    }
    if (const known_record parent = local.find_path(split_path(found.path).parent); has_acls(parent))
        for (acl_entries* const list : {&named.acls->access, &named.acls->defaults})
            keep_names(*list, parent->seen->acls->defaults, parent->metadata->acls->defaults);
    if (named == *on_disk) return std::nullopt;
    finding kept = found;
    kept.metadata.named = std::move(named);
    return kept;
}

}  // namespace lockstep::sync::detail
