// The mode, owner, ACLs and attributes of a simulated inode, and what Linux does with them. Pure. It shares no logic
// with the node, and a test compares it with a real disk.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/file_metadata.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <cstdint>
#include <string>

namespace lockstep::sim {

inline constexpr std::uint32_t sticky_mode = 01000, setgid_mode = 02000;

/// Accounts have the numbers of accounts.hpp, and no names.
struct inode_metadata {
    std::uint32_t user = 0, group = 0;
    acl_entries access{}, defaults{};  ///< as in file_acls
    file_xattrs xattrs{};
    friend bool operator==(const inode_metadata&, const inode_metadata&) = default;
};

struct inode_rights {
    std::uint32_t mode = 0;  ///< as in file_status: with an ACL, the group's bits are those that its mask leaves
    inode_metadata metadata{};
    friend bool operator==(const inode_rights&, const inode_rights&) = default;

    /// With an ACL, the group's bits become its mask.
    LOCKSTEP_DECL void chmod(std::uint32_t bits);
    /// As set_mode() of a `file_system`: `bits` become `mode`, and the mask changes only if it must.
    LOCKSTEP_DECL void set_permissions(std::uint32_t bits);
    /// With the entries that the mode has.
    LOCKSTEP_DECL acl_entries access_acl() const;
    LOCKSTEP_DECL void set_access_acl(acl_entries whole);
    /// For a directory: the rights of an entry that root makes in it, asking for `bits`.
    LOCKSTEP_DECL inode_rights of_new_entry(file_type type, std::uint32_t bits) const;
    /// Whether the owner or an ACL has this user or group.
    LOCKSTEP_DECL bool names(std::uint32_t account) const;
    /// Whether nobody, in whichever groups, may do more with this inode than with `other`.
    LOCKSTEP_DECL bool is_within(const inode_rights& other) const;
    /// Such as "mode 640, ann:bob, u:cy:r-- g::r-- m::r--". Leaves out the owner root:root.
    LOCKSTEP_DECL std::string text() const;
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/disk/impl/inode_rights.ipp>
#endif
