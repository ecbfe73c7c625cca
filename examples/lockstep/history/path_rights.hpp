// Compares whom two versions of a path let in, and narrows rights so that they let in nobody new. Pure.
// The members of a group are unknown, and differ between machines. So a group counts only as equal to itself.
#pragma once

#include <lockstep/base/file_metadata.hpp>

#include <cstdint>
#include <vector>

namespace program {

inline constexpr unsigned may_read = 4, may_enter = 1;

/// Accounts are compared by name, or by number if they have none. An unknown group counts as equal to any other.
struct path_rights {
    std::uint32_t mode = 0;
    lockstep::file_metadata metadata{};

    bool knows_accounts() const { return metadata.owner || metadata.acls; }
};

/// The rwx bits that `next` may give to somebody to whom `old` did not, the owners aside.
unsigned rights_gained(const path_rights& next, const path_rights& old);
/// Whether `next` has another owner, who probably could not read `old`.
bool has_new_reader_as_owner(const path_rights& next, const path_rights& old);

/// Rights that hold with any group: no ACL, and for group and others only what everybody had. The owner stays unknown.
path_rights for_any_group(const path_rights& old);

/// The rights that a node with `--owners` gives to a new entry which arrives without an owner.
path_rights inherited_rights(const lockstep::file_metadata& parent, std::uint32_t mode, bool is_directory);

/// A directory into which paths are restored.
struct parent_directory {
    lockstep::file_metadata metadata{};  ///< as the cluster has it
    /// The former rights of directories, at or above this one, that shut out somebody who can now get here.
    std::vector<path_rights> lost_guards{};

    /// Describes a directory in this one that had the rights `old`, and keeps the rights `present`.
    parent_directory below(const path_rights& present, const path_rights& old) const;
    /// Narrows the rights of an entry, so that the entry itself shuts out those whom the lost guards did.
    path_rights guarded(path_rights wanted) const;
};

}  // namespace program
