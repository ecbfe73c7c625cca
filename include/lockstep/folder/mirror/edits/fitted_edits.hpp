// Keeps stand-ins and narrowed rights (missing_accounts.hpp) out of the edits that this node sends. Does no I/O.
//
// This is a three-way merge. What a file has now is compared with what the node had put on the disk. A piece that a user
// has changed counts as it is, and any other piece counts as it is in the cluster. A new file is compared with what it
// has inherited from its directory, or with the file that it is a copy of.
#pragma once

#include <lockstep/folder/mirror/edits/former_inodes.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace lockstep::sync::detail {

inline std::uint32_t mode_with(std::uint32_t mode, const acl_entries& list) noexcept {
    const unsigned of_group = rights_of(list, acl_tag::owning_group) & rights_of(list, acl_tag::mask);
    return (mode & ~077u) | of_group << 3 | rights_of(list, acl_tag::others);
}

/// The mask that setfacl computes.
inline unsigned widest_rights(const acl_entries& list) noexcept {
    unsigned rights = 0;
    for (const acl_entry& e : list)
        if (e.has_account() || e.tag == acl_tag::owning_group) rights |= e.rights;
    return rights;
}

inline acl_entries without_tags(acl_entries list, std::initializer_list<acl_tag> tags) {
    std::erase_if(list, [&](const acl_entry& e) { return std::ranges::contains(tags, e.tag); });
    return list;
}

/// `now` has names, `before` has only numbers, and `committed` is what `before` was fitted from. An ACL that a user has
/// removed stays removed. Otherwise the entries that were left out return, since nobody here could have removed them.
inline acl_entries merged_acl(const acl_entries& now, const acl_entries& before, const acl_entries& committed,
                              const missing_accounts& missing) {
    if (now.empty() || (has_mask(before) && !has_mask(now))) return now;
    acl_entries list = now;
    bool has_new_entries = without_tags(now, {acl_tag::mask}).size() != without_tags(before, {acl_tag::mask}).size();
    for (acl_entry& e : list) {
        const bool is_unchanged = std::ranges::count(before, acl_entry{e.tag, {e.who.number}, e.rights}) != 0;
        const auto theirs = std::ranges::find_if(committed, [&](const acl_entry& c) { return is_same_subject(c, e); });
        // The disk shows only real bits, although `committed` lacks those that were taken away ahead of this edit.
        if (is_unchanged && theirs != committed.end()) e.rights |= theirs->rights;
        has_new_entries = has_new_entries || (!is_unchanged && e.tag != acl_tag::mask && e.tag != acl_tag::others);
    }
    for (const acl_entry& c : committed) {
        const bool is_listed = std::ranges::any_of(now, [&](const acl_entry& e) { return is_same_subject(c, e); });
        if (c.has_account() && missing.contains({kind_of(c), c.who}) && !is_listed && has_mask(now)) list.push_back(c);
    }
    // setfacl has computed its mask from the narrowed entries.
    if (has_new_entries && has_mask(now) && rights_of(now, acl_tag::mask) == widest_rights(now)) {
        const unsigned kept = widest_rights(list) & rights_of(committed, acl_tag::mask);
        std::ranges::find(list, acl_tag::mask, &acl_entry::tag)->rights =
            static_cast<std::uint8_t>(widest_rights(now) | kept);
    }
    std::sort(list.begin(), list.end());
    return list;
}

/// Keeps a chmod that closes a path from leaving bits open that its user could not see.
inline void limit_by_chmod(acl_entries& list, const acl_entries& now, const acl_entries& before, unsigned owner_lost) {
    // `chmod 770` is meant for others too. And Linux ignores an ACL whose mask is empty, with the entries that deny.
    const acl_tag of_group = has_mask(now) ? acl_tag::mask : acl_tag::owning_group;
    const bool is_setfacl =
        has_mask(now) && without_tags(now, {acl_tag::mask}) != without_tags(before, {acl_tag::mask});
    const bool sets_group = !is_setfacl && rights_of(now, of_group) != rights_of(before, of_group);
    if (sets_group || (rights_of(list, acl_tag::mask) == 0 && now != before))
        limit_entries(list, acl_tag::others, rights_of(now, acl_tag::others));
    for (const acl_tag tag : {of_group, acl_tag::others}) limit_entries(list, tag, rights_of(now, tag) | ~owner_lost);
}

/// Puts the missing account in the place of its stand-in, unless a user has chosen another.
inline void take_real_account(account_kind kind, system_account& now, const local_record& origin) {
    if (!origin.seen->owner || !origin.metadata->owner) return;
    const auto of = [kind](const file_owner& o) { return kind == account_kind::user ? o.user : o.group; };
    const system_account real = of(*origin.metadata->owner);
    if (origin.fit.misses(kind, real) && now.number == of(*origin.seen->owner).number) now = real;
}

/// Rewrites `found` for a file that had the rights of `origin`, or has got them from it. Precondition: `origin.fit`.
inline void merge_with_origin(finding& found, const local_record& origin) {
    file_metadata named = *found.metadata.named;
    const file_metadata &before = *origin.seen, &committed = *origin.metadata;
    const bool knows_acls = named.acls && before.acls && committed.acls;
    const auto access_of = [&](const file_metadata& m) { return knows_acls ? m.acls->access : acl_entries(); };
    const acl_entries now = entries_below_owner(found.disk.mode, access_of(named));
    const acl_entries old = entries_below_owner(origin.disk.mode, access_of(before));
    acl_entries list =
        merged_acl(now, old, entries_below_owner(origin.mode, access_of(committed)), origin.fit->missing);
    limit_by_chmod(list, entries_below_owner(found.disk.mode, access_of(*found.metadata.seen)), old,
                   (origin.disk.mode & ~found.disk.mode) >> 6 & 7);
    // Whoever chooses another group sees the narrowed bits, and may well mean them: a `chmod` to those changes nothing.
    const bool has_new_group = named.owner && before.owner && named.owner->group.number != before.owner->group.number;
    for (acl_entry& e : list)
        if (has_new_group && !e.has_account()) e.rights = rights_of(now, e.tag);
    if (origin.type != folder::entry_type::symlink) found.metadata.mode = mode_with(found.mode(), list);

    if (knows_acls) {
        named.acls->access = has_mask(list) ? without_tags(list, {acl_tag::others}) : acl_entries();
        // A chgrp leaves the ACL on the disk as it is. Unless it is sent, the new group gets the hidden bits.
        if (has_new_group && named.acls->access != committed.acls->access) found.metadata.restores |= acls_part;
        named.acls->defaults =
            merged_acl(named.acls->defaults, before.acls->defaults, committed.acls->defaults, origin.fit->missing);
    }
    if (named.owner) {
        take_real_account(account_kind::user, named.owner->user, origin);
        take_real_account(account_kind::group, named.owner->group, origin);
    }
    found.metadata.named = std::move(named);
}

inline acl_entries passed_on(const acl_entries& list) {
    return without_tags(list, {acl_tag::owner, acl_tag::mask, acl_tag::others});
}

inline bool has_acl_from(const local_record& parent, const file_metadata& seen) {
    if (!seen.acls || !parent.seen->acls || !parent.metadata->acls) return false;
    const acl_entries& defaults = parent.seen->acls->defaults;
    return has_mask(defaults) && has_mask(parent.metadata->acls->defaults) &&
           passed_on(seen.acls->access) == passed_on(defaults);
}

/// Gives a new path what it would have inherited from the committed rights of `parent`. The bits for others stay as they
/// are, since nothing tells which of them its creator has asked for.
inline void merge_with_parent(finding& found, const local_record& parent) {
    const file_metadata& seen = *found.metadata.seen;
    if (!seen.owner || !parent.seen->acls || !parent.metadata->acls) return;
    const file_acls &before = *parent.seen->acls, &committed = *parent.metadata->acls;
    file_metadata named = *found.metadata.named;
    if (before.setgid) take_real_account(account_kind::group, named.owner->group, parent);
    if (has_acl_from(parent, seen)) {
        named.acls->access = passed_on(committed.defaults);
        named.acls->access.push_back(seen.acls->access.back());  // the mask
        found.metadata.mode = mode_with(found.mode(), entries_below_owner(found.mode(), named.acls->access));
    }
    if (seen.acls && has_mask(before.defaults) && has_mask(committed.defaults) &&
        seen.acls->defaults == before.defaults)
        named.acls->defaults = committed.defaults;
    found.metadata.named = std::move(named);
}

/// Rewrites `found` for a new file that a save has put in the place of `old`. Its program may have copied some rights from
/// `old`, and left others as they were inherited. Precondition: `old.fit`.
inline void merge_saved_file(finding& found, const local_record& old, const local_record& parent) {
    const file_metadata& seen = *found.metadata.seen;
    file_owner owner = *found.metadata.named->owner;
    take_real_account(account_kind::user, owner.user, old);
    take_real_account(account_kind::group, owner.group, old);
    if (owner.group == found.metadata.named->owner->group && parent.seen->acls && parent.seen->acls->setgid)
        take_real_account(account_kind::group, owner.group, parent);
    if (has_acl_from(parent, seen) && seen.acls != old.seen->acls) merge_with_parent(found, parent);
    else merge_with_origin(found, old);
    found.metadata.named = found.metadata.named->with(owner_part, {.owner = std::move(owner)});
    rights_fit both = *old.fit;
    if (parent.fit) both.missing.insert(parent.fit->missing.begin(), parent.fit->missing.end());
    found.metadata.fit = shared_fit(std::move(both));
    found.metadata.needs_fit = true;
}

/// The origin of a file or link as `cp -a` or `ln` makes it: a fitted one with the same bytes, time and rights. Nothing if
/// several could be that one, and differ in the cluster. Directories look too much alike, and a wrong origin would give one
/// to a stranger.
inline known_record copied_file(const finding& found, const local_tree& local) {
    constexpr std::size_t candidates_max = 4096;
    if (found.disk.type == file_type::directory) return std::nullopt;
    known_record origin;
    std::size_t candidates = 0;
    bool is_certain = true;
    local.visit_fitted_with(found.hash, found.disk.mtime_ns, [&](const local_record& one) {
        const bool looks_alike = one.disk.type == found.disk.type && one.disk.mode == found.disk.mode &&
                                 one.seen->owner && (one.seen->differences(*found.metadata.seen) & ~xattrs_part) == 0;
        if (looks_alike && !origin) origin = one;
        const bool differs = looks_alike && (one.mode != origin->mode ||
                                             (one.metadata->differences(*origin->metadata) & ~xattrs_part) != 0);
        is_certain = !differs && ++candidates <= candidates_max;
        return is_certain;
    });
    return is_certain ? origin : std::nullopt;
}

/// Rewrites `found` for a path whose rights do not stem from a record of its own. `old` is that record, if any.
inline void merge_new_rights(finding& found, const known_record& old, const local_tree& local,
                             const former_inodes& former) {
    const bool has_new_rights = !old || (!found.metadata.yields && old->seen->differences(*found.metadata.seen) != 0);
    if (!found.metadata.seen->owner || !has_new_rights) return;
    const folder::shared_metadata on_disk = found.metadata.named;
    known_record origin = former.origin_of(found, local);
    if (!origin) origin = copied_file(found, local);
    if (origin) {
        merge_with_origin(found, *origin);
    } else if (!old || !same_inode(old->disk, found.disk)) {
        origin = local.find_path(split_path(found.path).parent);
        if (origin && origin->fit) merge_with_parent(found, *origin);
    }
    if (found.metadata.named == on_disk && !found.metadata.mode) return;
    found.metadata.fit = origin->fit;
    found.metadata.needs_fit = true;
}

/// The known file that a user has renamed over `old`, if it brings its own rights. A temporary file that has been given
/// the stand-ins of `old` does not: that is a save of `old`, whether or not a scan has seen the file in between.
inline known_record renamed_over(const finding& found, const local_record& old, const local_tree& local) {
    if (!found.content_changed || !is_another(found.disk, old, local)) return std::nullopt;
    known_record moved = local.find_inode(found.disk, old.where.parent);
    if (!old.fit || !old.metadata->owner || found.metadata.seen->owner != old.seen->owner) return moved;
    const auto has_stand_in_user = [](const local_record& r) {
        return r.metadata->owner && r.fit.misses(account_kind::user, r.metadata->owner->user);
    };
    // The temporary file may have inherited a stand-in for its group.
    return !moved->fit || (has_stand_in_user(old) && !has_stand_in_user(*moved)) ? std::nullopt : moved;
}

/// `found` as the cluster must see it. Nothing if that makes no difference.
inline std::optional<finding> with_real_rights(const finding& found, const local_tree& local,
                                               const former_inodes& former) {
    using enum finding::kind;
    const bool is_of_entry = found.what == changed || found.what == refreshed || found.what == moved;
    const bool has_origins = local.has_fitted() || !former.empty();
    if (!has_origins || found.metadata.fit || (!is_of_entry && found.what != appeared)) return std::nullopt;
    known_record old = is_of_entry ? local.find(found.entry) : std::nullopt;
    if (old && old->type != entry_type_of(found.disk.type)) old.reset();
    const known_record other = old ? renamed_over(found, *old, local) : std::nullopt;
    if (other) old = other;

    finding real = found;
    const bool is_saved = old && old->fit && found.metadata.seen->owner && !same_inode(old->disk, found.disk);
    const known_record parent = is_saved ? local.find_path(split_path(found.path).parent) : std::nullopt;
    if (parent && (parent->fit || has_acl_from(*parent, *found.metadata.seen))) {
        merge_saved_file(real, *old, *parent);
    } else if (old && old->fit) {
        merge_with_origin(real, *old);
        real.metadata.fit = old->fit;
        real.metadata.needs_fit = other || found.disk.mode != old->disk.mode ||
                                  (old->seen->differences(*found.metadata.seen) & ~xattrs_part) != 0;
    } else {
        merge_new_rights(real, old, local, former);
    }
    return real.metadata.fit ? std::optional(std::move(real)) : std::nullopt;
}

}  // namespace lockstep::sync::detail
