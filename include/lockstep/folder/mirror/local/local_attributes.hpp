// Attributes that a node keeps for itself: set-id bits and, unless it replicates them, owner, group, ACL and extended
// attributes. They are set on a new file or directory in staging, before it is renamed into place.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::sync {

inline constexpr std::uint32_t set_id_bits = 06000;

/// The mode for a directory: the replicated permissions with the set-id bits that it has on this node.
inline std::uint32_t with_special_bits(std::uint32_t replicated, std::uint32_t here) noexcept {
    return replicated | (here & set_id_bits);
}

/// The mode for the existing directory `here`.
inline std::uint32_t directory_mode(std::uint32_t replicated, const local_record& here) noexcept {
    return with_special_bits(replicated, here.disk.mode) | (has_unsent_sticky_bit(here) ? folder::sticky_bit : 0);
}

/// The mode for a file whose current mode on this node is `here`. A change of permissions drops the set-id bits, as
/// `chmod 755` does. Otherwise a user on another node could make a setuid file executable, and run it here as its
/// owner.
inline std::uint32_t file_mode(std::uint32_t replicated, std::uint32_t here) noexcept {
    return (here & 0777) == replicated ? here : replicated;
}

/// Sets the local attributes of the new file `staged`. If it replaces a file, they are copied from `name`; otherwise
/// they are inherited from `parent`. Set-id bits and capabilities are not copied: the kernel also drops them when
/// another user writes to a file. Does nothing on a file system without such attributes.
template <file_system FileSystem>
result<attributes_given> give_attributes(FileSystem& fs, typename FileSystem::directory& parent,
                                         const std::string& name, const std::optional<local_record>& replaced,
                                         typename FileSystem::directory& staging, const std::string& staged) {
    attributes_given given;
    if constexpr (keeps_attributes<FileSystem>) {
        // A reader's local version may be of another type, or have an owner that this node cannot set.
        const bool is_local = replaced && is_local_version(*replaced);
        const bool copies =
            replaced &&
            (!is_local || (replaced->type == folder::entry_type::file && replaced->disk.type == file_type::regular));
        auto done =
            copies ? fs.copy_attributes(parent, name, staging, staged) : fs.inherit_attributes(parent, staging, staged);
        if (!done && copies && is_local) done = fs.inherit_attributes(parent, staging, staged);
        if (!done) return done.error();
        given = *done;
    }
    if (replaced && replaced->disk.type == file_type::regular && (replaced->disk.mode & set_id_bits) != 0)
        given.rights_dropped = true;
    return given;
}

/// Gives the conflict copy `staged` the local attributes of the file `original`. Returns false if that is not possible.
template <file_system FileSystem>
bool give_attributes_of_original(FileSystem& fs, typename FileSystem::directory& parent, const std::string& original,
                                 typename FileSystem::directory& staging, const std::string& staged) {
    if constexpr (keeps_attributes<FileSystem>) {
        if (original.empty()) return false;
        const auto there = fs.status_at(parent, original);
        return there && there->type == file_type::regular && fs.copy_attributes(parent, original, staging, staged);
    }
    return false;
}

}  // namespace lockstep::sync
