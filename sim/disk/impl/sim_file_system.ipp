// sim_file_system: modes, owners, ACLs and attributes.
#pragma once

#include <sim/disk/sim_file_system.hpp>

namespace lockstep::sim {

template <class Change>
result<> sim_file_system::change_rights(const handle& h, inode_change what, Change change) {
    return call({fs_call::set_attributes, h.fd_}, [&]() -> result<> {
        const inode_ptr inode = disk_.inode_of(h.fd_);
        if (!inode) return make_error_code(errc::invalid_argument);
        inode_rights rights = inode->rights();
        change(rights);
        return disk_.set_rights(h.fd_, std::move(rights), what);
    });
}

LOCKSTEP_DECL result<> sim_file_system::set_mode_of(const handle& h, std::uint32_t mode) {
    return change_rights(h, inode_change::mode, [&](inode_rights& rights) { rights.set_permissions(mode); });
}

LOCKSTEP_DECL result<> sim_file_system::set_mode_and_mask(file& f, std::uint32_t mode) {
    return change_rights(f, inode_change::mode, [&](inode_rights& rights) { rights.chmod(mode); });
}

LOCKSTEP_DECL result<> sim_file_system::set_owner(file& f, const file_owner& to) {
    return change_rights(f, inode_change::owner, [&](inode_rights& rights) {
        rights.metadata.user = disk_.accounts.stored(to.user.number);
        rights.metadata.group = disk_.accounts.stored(to.group.number);
        if (!disk_.inode_of(f.fd_)->is_directory()) rights.mode &= 01777;
    });
}

LOCKSTEP_DECL result<> sim_file_system::set_acl(file& f, acl_kind which, acl_entries acl) {
    for (acl_entry& e : acl) e.who.number = disk_.accounts.stored(e.who.number);
    std::sort(acl.begin(), acl.end());
    return change_rights(f, inode_change::mode, [&](inode_rights& rights) {
        if (which == acl_kind::access) rights.set_access_acl(acl);
        else rights.metadata.defaults = acl;
    });
}

LOCKSTEP_DECL result<> sim_file_system::set_xattr(file& f, const std::string& name, const std::string* value) {
    return change_rights(f, inode_change::xattrs, [&](inode_rights& rights) {
        if (value) rights.metadata.xattrs[name] = *value;
        else rights.metadata.xattrs.erase(name);
    });
}

LOCKSTEP_DECL result<file_metadata> sim_file_system::read_metadata(const file& f, metadata_parts parts) {
    return call({fs_call::status, f.fd_}, [&]() -> result<file_metadata> {
        const disk_inode& inode = *disk_.inode_of(f.fd_);
        const inode_metadata& stored = inode.metadata;
        const bool is_setgid = inode.is_directory() && (inode.mode & setgid_mode) != 0;
        file_metadata all{file_owner{{stored.user}, {stored.group}},
                          file_acls{stored.access, stored.defaults, is_setgid}, stored.xattrs};
        all.change_accounts([this](account_kind, system_account& a) { a.number = disk_.accounts.local(a.number); });
        return all.only(inode.type == file_type::symlink ? parts & owner_part : parts);
    });
}

}  // namespace lockstep::sim
