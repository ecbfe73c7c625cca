// Translates the rights in a command or a committed entry into those of a simulated inode.
#pragma once

#include <sim/disk/accounts.hpp>
#include <sim/disk/inode_rights.hpp>

#include <lockstep/folder/tree/metadata.hpp>

namespace lockstep::sim {

/// Machines have different numbers for the named accounts, but only `late_account` is ever sent without its name.
inline std::uint32_t meant_by(const system_account& a) {
    const bool lacks_name = !folder::has_name(a) && a.number - first_named_account < named_accounts;
    return lacks_name ? late_account : account_called(a.name).value_or(a.number);
}

/// An account that has both a named and a bare entry gets either of them, depending on the machine.
inline acl_entries widest_of_repeated(const acl_entries& sorted) {
    acl_entries list;
    for (const acl_entry& e : sorted) {
        if (!list.empty() && list.back().tag == e.tag && list.back().who == e.who) list.back().rights |= e.rights;
        else list.push_back(e);
    }
    return list;
}

/// An unknown part is that of a plain file of root.
inline inode_rights committed_rights(std::uint32_t mode, file_metadata value) {
    value.change_accounts([](account_kind, system_account& a) { a = {meant_by(a)}; });
    const file_owner owner = value.owner.value_or(file_owner());
    const file_acls acls = value.acls.value_or(file_acls());
    return {mode | (acls.setgid ? setgid_mode : 0),
            {owner.user.number, owner.group.number, widest_of_repeated(acls.access), widest_of_repeated(acls.defaults),
             value.xattrs.value_or(file_xattrs())}};
}

/// The rights without the other parts.
inline inode_rights only_parts(metadata_parts parts, inode_rights rights) {
    if ((parts & owner_part) == 0) rights.metadata.user = rights.metadata.group = 0;
    if ((parts & xattrs_part) == 0) rights.metadata.xattrs.clear();
    if ((parts & acls_part) != 0) return rights;
    rights.mode &= ~setgid_mode;
    rights.metadata.access.clear();
    rights.metadata.defaults.clear();
    return rights;
}

}  // namespace lockstep::sim
