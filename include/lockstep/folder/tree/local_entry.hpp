// The last known state of an entry on this node's disk. The planner compares it with the committed tree.
#pragma once

#include <lockstep/folder/tree/entry.hpp>

#include <cstdint>
#include <optional>

namespace lockstep::folder {

/// The two versions identify the committed content and placement that the disk reflects. The next local edit of the
/// entry uses them as its base versions.
struct local_entry {
    entry_id id;
    placement where;
    entry_type type = entry_type::file;
    std::uint32_t mode = 0;
    std::int64_t mtime_ns = 0;
    content_hash hash;
    std::uint64_t size = 0;
    version content_version;
    version placement_version;
    bool parked = false;  ///< temporarily moved to the staging directory; `where` is its previous location
    shared_metadata
        metadata{};  ///< with the accounts as the cluster names them; also the parts that this node does not apply
    /// The owner, ACLs and mode need a step even if they are the committed ones, as when a missing account has come.
    bool has_outdated_rights = false;
    /// Set while a directory has a `mode` that no user gave it: the node has made it writable to fill it, or is between
    /// the two steps of a chmod. If an edit brings the directory back after its removal, it gets this mode.
    std::optional<std::uint32_t> users_mode{};
    friend bool operator==(const local_entry&, const local_entry&) = default;
};

/// The mode without this node's temporary changes.
inline std::uint32_t users_mode_of(const local_entry& e) noexcept { return e.users_mode.value_or(e.mode); }

/// Sets a mode that comes from a user. If the entry has it already, it may be just the temporary mode, seen again.
inline void take_users_mode(local_entry& e, std::uint32_t mode) noexcept {
    if (e.mode != mode) e.users_mode.reset();
    e.mode = mode;
}

/// The entry of a tree that has this state. It has no manifest.
inline entry entry_of(const local_entry& e) {
    return {e.id,
            e.where,
            e.type,
            e.mode,
            e.mtime_ns,
            e.hash,
            e.size,
            /*manifest=*/{},
            e.content_version,
            e.placement_version,
            e.metadata};
}

}  // namespace lockstep::folder
