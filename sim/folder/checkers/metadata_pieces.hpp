// The pieces of metadata that change independently: the owner, the ACLs with the setgid bit, and each attribute.
#pragma once

#include <sim/folder/checkers/committed_rights.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <lockstep/base/checksum.hpp>

#include <cstdint>
#include <utility>

namespace lockstep::sim {

struct metadata_piece {
    metadata_parts part;
    inode_change changed_by;
    const char* name;

    /// Is equal for two inodes if this piece is.
    std::uint64_t key_in(inode_rights rights) const {
        rights.mode &= setgid_mode;
        std::erase_if(rights.metadata.xattrs, [this](const auto& one) { return one.first != name; });
        return checksum(as_bytes(only_parts(part, std::move(rights)).text()));
    }
};

inline constexpr metadata_piece metadata_pieces[] = {{owner_part, inode_change::owner, "the owner"},
                                                     {acls_part, inode_change::mode, "the ACLs"},
                                                     {xattrs_part, inode_change::xattrs, xattr_names[0]},
                                                     {xattrs_part, inode_change::xattrs, xattr_names[1]}};

}  // namespace lockstep::sim
