// What chmod, chown, setfacl and setfattr do to an inode, and which of them users draw. Pure.
// Syntax: docs/scenarios.md.
#pragma once

#include <sim/disk/disk_inode.hpp>
#include <sim/folder/users/edit_order.hpp>

#include <optional>
#include <string>

namespace lockstep::sim {

/// The attributes that users set.
inline constexpr const char* xattr_names[] = {"user.a", "user.b"};

/// A name at the top that only one node's users edit, so that no merge of edits can explain its rights.
inline constexpr const char* solo_name = "solo";

inline bool changes_rights(edit_verb verb) noexcept { return verb == edit_verb::chmod || verb >= edit_verb::chown; }
inline inode_change change_by(edit_verb verb) noexcept {
    if (verb == edit_verb::chown) return inode_change::owner;
    return verb == edit_verb::setfattr ? inode_change::xattrs : inode_change::mode;
}
/// The parts that a node must replicate to send all of this edit.
inline metadata_parts parts_needed_by(const edit_order& edit) noexcept {
    if (edit.verb == edit_verb::chmod) return (edit.number & setgid_mode) != 0 ? acls_part : 0;
    if (edit.verb == edit_verb::setfattr) return xattrs_part;
    return changes_rights(edit.verb) ? owner_part | acls_part : 0;
}

/// Returns nothing if the edit is malformed, or impossible for this type.
LOCKSTEP_DECL std::optional<inode_rights> rights_after(const edit_order& edit, file_type type, inode_rights rights);
/// Draws an edit that needs only `parts`.
LOCKSTEP_DECL edit_order draw_rights_edit(random_generator& random, const std::string& path, bool is_directory,
                                          metadata_parts parts);

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/folder/users/impl/rights_edits.ipp>
#endif
