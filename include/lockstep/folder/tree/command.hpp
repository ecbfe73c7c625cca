// A command in the replicated log: one edit, the location of the edited entry, and the versions the edit is based on.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/folder/tree/entry.hpp>
#include <lockstep/folder/tree/parent_modes.hpp>

#include <string>

namespace lockstep::folder {

enum class operation : std::uint8_t {
    open_session = 0,  ///< ends all earlier sessions of the same node
    create = 1,        ///< a new entry; its id is {session, sequence} of this command
    write = 2,         ///< new content of an entry, with mode and mtime
    move = 3,          ///< rename or move
    remove = 4,
    set_attributes = 5,  ///< only mode, mtime and metadata
    replace = 6,         ///< a change of type (`rm a; mkdir a`): removes `entry`, then acts like `create`
    /// Destroys the former contents at and below `path`. It has no sequence number; `entry` identifies the request.
    purge = 7,
    // For these three, `path` is the name of a lock, and `entry` identifies the request. See locks.hpp.
    lock = 8,   ///< queues a request; its id is {session, sequence} of this command
    renew = 9,  ///< keeps the session's request from expiring, if it holds the lock
    /// Ends a request of the session. With a `content_base`, it ends any request that was last renewed at that index.
    unlock = 10,
};

constexpr bool is_about_lock(operation what) noexcept {
    return what == operation::lock || what == operation::renew || what == operation::unlock;
}

namespace detail {
inline bool has_place(operation what) noexcept {
    return what == operation::create || what == operation::write || what == operation::move ||
           what == operation::replace;
}
}  // namespace detail

/// `where` is the parent and name that the proposing node saw on its disk. `path` is the same place as a full
/// path ("a/b/c"); it is used if the parent directory no longer exists. Fields that the operation does not use
/// keep their defaults, apart from the marks for the leader in late_edits.hpp.
struct command {
    session_id session;
    std::uint64_t sequence = 0;  ///< 1, 2, … within a session; 0 for open_session
    operation what = operation::open_session;
    entry_id entry;  ///< the edited entry; for create: {session, sequence}
    placement where;
    std::string path;
    version content_base;    ///< the content version that the author saw; for write, remove and replace
    version placement_base;  ///< the placement version seen; for move, remove, replace and write (0: unknown)
                             ///< For a new directory, that of one which its author has taken from this name.
    entry_type type = entry_type::file;
    std::uint32_t mode = 0;
    std::int64_t mtime_ns = 0;
    content_hash hash;
    std::uint64_t size = 0;
    bool chunked = false;  ///< `content` is the manifest of a file that is stored as chunks
    shared_bytes content;  ///< bytes of the file, target of the symlink, or the encoded manifest
    // For write and set_attributes: false if the user did not change this attribute, so that a concurrent change on
    // another node survives. Ignored if a write creates a conflict copy or restores a removed file: such a file takes
    // both attributes from the command.
    bool sets_mode = true;
    bool sets_mtime = true;
    /// When the author proposed it, in milliseconds since the Unix epoch; 0: unknown. Only the history reads it.
    std::int64_t stamp_ms = 0;
    std::uint32_t ttl_ms = 0;  ///< for lock
    bool queues = false;       ///< for lock: if false, it is refused while the lock is held
    /// For an operation with a place: the modes with which it recreates the directories of `path`.
    detail::parent_modes parent_modes{};
    /// For set_attributes: if `entry` was removed, it applies to the directory that was recreated at `path`.
    bool follows_revival = false;
    bool hides_conflicts = false;  ///< its conflict copies get names that begin with a dot
    /// The whole value, for a new entry. A write and set_attributes give an existing entry only the `changes`.
    shared_metadata metadata{};
    metadata_changes changes{};
    friend bool operator==(const command&, const command&) = default;
};

namespace detail {
/// Whether a log format below 6 lacks any of its fields.
inline bool uses_format_6(const command& c) noexcept {
    const bool is_sticky = c.type == entry_type::directory && (c.mode & sticky_bit) != 0;
    const bool has_rights = c.metadata || !c.changes.empty() || is_sticky;
    return has_rights || c.follows_revival || !c.parent_modes.empty() || c.hides_conflicts;
}
}  // namespace detail

}  // namespace lockstep::folder
