#include "path_rights.hpp"

#include <lockstep/folder/tree/metadata.hpp>

#include <algorithm>
#include <optional>

namespace program {
namespace {

using lockstep::acl_entries;
using lockstep::acl_entry;
using lockstep::acl_tag;
using lockstep::system_account;

constexpr std::uint32_t group_bits = 070, others_bits = 07;

/// The effective rights of one user or group.
struct grant {
    bool is_user = false;
    std::optional<system_account> who{};  ///< empty for an unknown group
    unsigned rights = 0;
};
using grants = std::vector<grant>;

std::optional<unsigned> mask_of(const acl_entries& list) {
    const auto mask = std::ranges::find(list, acl_tag::mask, &acl_entry::tag);
    return mask == list.end() ? std::nullopt : std::optional<unsigned>(mask->rights);
}

/// The owning group comes first. Linux ignores an ACL whose mask is empty.
grants grants_of(const path_rights& of) {
    grants all{{.rights = of.mode >> 3 & 7}};
    if (of.metadata.owner) all.front().who = of.metadata.owner->group;
    const unsigned mask = of.metadata.acls ? mask_of(of.metadata.acls->access).value_or(0) : 0;
    if (mask == 0) return all;
    for (const acl_entry& e : of.metadata.acls->access)
        if (e.has_account()) all.push_back({e.tag == acl_tag::user, e.who, e.rights & mask});
    return all;
}

/// Empty if `all` do not name that account.
std::optional<unsigned> rights_in(const grants& all, const grant& one) {
    std::optional<unsigned> rights;
    for (const grant& other : all)
        if (other.is_user == one.is_user &&
            (!other.who || !one.who || lockstep::folder::is_same_account(*other.who, *one.who)))
            rights = rights.value_or(0) | other.rights;
    return rights;
}

unsigned rights_of_everybody(const grants& all, unsigned others) {
    for (const grant& one : all) others &= one.rights;
    return others;
}

unsigned gained(const grants& next, unsigned next_others, const grants& old, unsigned old_others) {
    const unsigned everybody = rights_of_everybody(old, old_others);
    unsigned more = next_others & ~old_others, of_groups = 0;
    for (const grant& one : next) {
        more |= one.rights & ~rights_in(old, one).value_or(everybody);
        if (!one.is_user) of_groups |= one.rights;
    }
    // An entry also denies. Without it, a user may count as a member of any group, and anybody as one of the others.
    for (const grant& one : old)
        if (!rights_in(next, one)) more |= (next_others | (one.is_user ? of_groups : 0)) & ~one.rights;
    return more;
}

/// Whether everybody who has any right for `entry` could enter `guard`.
bool is_within_guard(const path_rights& entry, const path_rights& guard) {
    const auto as_entering = [](unsigned rights) { return rights == 0 ? 0 : may_enter; };
    grants all = grants_of(entry);
    for (grant& one : all) one.rights = as_entering(one.rights);
    return (gained(all, as_entering(entry.mode & others_bits), grants_of(guard), guard.mode & others_bits) &
            may_enter) == 0;
}

}  // namespace

unsigned rights_gained(const path_rights& next, const path_rights& old) {
    return gained(grants_of(next), next.mode & others_bits, grants_of(old), old.mode & others_bits);
}

/// Editors save a file as a new one, so in a share the owner changes all the time, while the group stays.
bool has_new_reader_as_owner(const path_rights& next, const path_rights& old) {
    if (!next.metadata.owner || !old.metadata.owner) return false;
    const auto& [user, group] = *next.metadata.owner;
    if (user.number == 0 || lockstep::folder::is_same_account(user, old.metadata.owner->user)) return false;
    const grants all = grants_of(old);
    const unsigned as_member = rights_in(all, {false, group}).value_or(old.mode & others_bits);
    return (rights_in(all, {true, user}).value_or(as_member) & may_read) == 0;
}

path_rights for_any_group(const path_rights& old) {
    const unsigned everybody = rights_of_everybody(grants_of(old), old.mode & others_bits);
    return {(old.mode & ~(group_bits | others_bits)) | everybody << 3 | everybody,
            {.acls = lockstep::file_acls(), .xattrs = old.metadata.xattrs}};
}

/// Follows inherit_attributes() and set_permissions() of the library.
path_rights inherited_rights(const lockstep::file_metadata& parent, std::uint32_t mode, bool is_directory) {
    const system_account of_node{~std::uint32_t{0}};  // equal to no real account
    lockstep::file_owner owner{of_node, of_node};
    const lockstep::file_acls above = parent.acls.value_or(lockstep::file_acls());
    if (above.setgid && parent.owner) owner.group = parent.owner->group;
    lockstep::file_acls acls =
        is_directory ? lockstep::file_acls{{}, above.defaults, above.setgid} : lockstep::file_acls();
    if (const auto mask = mask_of(above.defaults); mask && (mode & group_bits) != 0) {
        const unsigned inherited = *mask & ((mode & 0111) != 0 ? 7u : 6u);
        for (const acl_entry& e : above.defaults)
            if (e.has_account()) acls.access.push_back(e);
        acls.access.push_back({acl_tag::mask, {}, static_cast<std::uint8_t>(inherited | (mode >> 3 & 7))});
    }
    return {mode, {owner, acls}};
}

parent_directory parent_directory::below(const path_rights& present, const path_rights& old) const {
    parent_directory next{present.metadata, lost_guards};
    next.lost_guards.push_back(old);
    std::erase_if(next.lost_guards,
                  [&](const path_rights& guard) { return (rights_gained(present, guard) & may_enter) == 0; });
    return next;
}

path_rights parent_directory::guarded(path_rights wanted) const {
    const auto is_safe = [&] {
        return std::ranges::all_of(lost_guards,
                                   [&](const path_rights& guard) { return is_within_guard(wanted, guard); });
    };
    if (is_safe()) return wanted;
    wanted.mode &= ~others_bits;
    if (is_safe()) return wanted;
    wanted.mode &= ~group_bits;
    if (wanted.metadata.acls) wanted.metadata.acls->access.clear();
    return wanted;
}

}  // namespace program
