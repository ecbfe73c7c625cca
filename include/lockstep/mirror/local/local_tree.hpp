// The local tree: the files and directories that this node last saw or wrote on its disk. Copies share structure, so
// each job can cheaply take its own. A tree named `local` is the node's current knowledge. A tree named `synced` is the
// part that is committed and durable, as stored in the journal (journal_records.hpp).
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/persistent_map.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/local_entry.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/local/time_grain.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Why a file or directory is held: it is missing on this node, but there is no evidence that a user removed it. The
/// node proposes no removal for it, so the other nodes keep it.
enum class hold : std::uint8_t {
    none,
    disk_absent,  ///< the entry is on a volume that is not mounted
    covered,      ///< another file system is mounted over the entry
    unexplained,  ///< the name is missing, but the timestamps of its directory show no removal
    stranded,     ///< the entry was moved into the mount point of an absent volume
};

/// Whether the hold ends by itself once the right file systems are mounted.
inline bool is_hold_of_mount(hold why) noexcept { return why == hold::disk_absent || why == hold::covered; }

/// What this node last saw or wrote of one file, directory or link. `disk` is the stat result from that time.
/// `stamps_trusted`: any later write changes the timestamps in `disk`. If false, the next scan hashes the file again.
/// `doubted`: the machine has rebooted since, or the files were restored from a backup. A different content without a
/// later ctime may then be damage instead of an edit.
struct local_record : folder::local_entry {
    file_status disk;
    bool stamps_trusted = true;
    bool doubted = false;
    bool maybe_open = false;  ///< the kernel could not say whether the file is open; not stored in the journal
    hold held = hold::none;
    /// For a directory: its mtime when a scan last found all its known children. 0: unknown.
    std::int64_t listed_ns = 0;
    /// For the top directory of a volume: the number that identifies the volume (volume_identity.hpp). 0: unknown.
    std::uint64_t volume = 0;
    bool subvolume = false;  ///< `volume` identifies a Btrfs subvolume, not a mounted file system
    friend bool operator==(const local_record&, const local_record&) = default;
};

/// The inode number of the top directory of each Btrfs subvolume, and of each mounted Btrfs.
inline constexpr std::uint64_t btrfs_top_inode = 256;

/// Whether the record describes the top directory of a Btrfs subvolume. Unlike other volumes, a subvolume is part of
/// the file system around it, and cannot be unmounted.
inline bool is_subvolume(const local_record& record) noexcept { return record.subvolume && record.volume != 0; }

/// Whether two stat results are of the same inode. The birth time reveals a reused inode number.
inline bool same_inode(const file_status& a, const file_status& b) noexcept {
    return a.inode == b.inode && a.birth_ns == b.birth_ns && a.type == b.type;
}

/// Whether no write or chmod happened between two stat results. Ignores the ctime, which a rename changes too.
inline bool same_state_but_ctime(const file_status& a, const file_status& b) noexcept {
    return same_inode(a, b) && a.size == b.size && a.mode == b.mode && a.mtime_ns == b.mtime_ns;
}
/// Whether no write, chmod or rename happened between two stat results.
inline bool same_state(const file_status& a, const file_status& b) noexcept {
    return same_state_but_ctime(a, b) && a.ctime_ns == b.ctime_ns;
}

/// Whether the same file may be at another path too, through a hard link or a bind mount.
inline bool may_have_more_names(const file_status& disk) noexcept {
    return disk.links > 1 || (disk.type == file_type::regular && disk.mount == mount_point::yes);
}

/// Whether two stat results show the same, unchanged file or the same directory. For a directory only the inode is
/// compared, since its timestamps and size change whenever a name is added or removed.
inline bool same_thing(const file_status& a, const file_status& b) noexcept {
    return a.type == file_type::directory ? same_inode(a, b) : same_state(a, b);
}
inline bool same_thing_but_ctime(const file_status& a, const file_status& b) noexcept {
    return a.type == file_type::directory ? same_inode(a, b) : same_state_but_ctime(a, b);
}

/// Whether `path` is `directory` or below it. The empty path is the root.
inline bool lies_in(std::string_view path, std::string_view directory) noexcept {
    if (directory.empty() || path == directory) return true;
    return path.size() > directory.size() && path.starts_with(directory) && path[directory.size()] == '/';
}

inline folder::entry_type entry_type_of(file_type type) noexcept {
    return type == file_type::directory ? folder::entry_type::directory
           : type == file_type::symlink ? folder::entry_type::symlink
                                        : folder::entry_type::file;
}

/// What is known of the root, which has no local record. The fields mean the same as in local_record.
struct root_status {
    file_status disk;
    std::int64_t listed_ns = 0;
    friend bool operator==(const root_status&, const root_status&) = default;
};

/// Thread safety: a value. Copies share structure and may be read on other threads.
class local_tree {
public:
    const root_status& root() const noexcept { return root_; }
    void set_root(const root_status& root) { root_ = root; }

    /// Resets `listed_ns` of `directory` to unknown. Call when adding a child: the last complete listing did not
    /// include that child, so the listing cannot tell later whether the child was removed.
    void doubt_listing(entry_id directory) {
        if (directory == root_entry) root_.listed_ns = 0;
        const local_record* const known = directory == root_entry ? nullptr : find(directory);
        if (!known || known->listed_ns == 0) return;
        local_record record = *known;
        record.listed_ns = 0;
        put(record);
    }

    const local_record* find(entry_id id) const {
        const auto* record = by_id_.find(id);
        return record ? record->get() : nullptr;
    }

    std::optional<entry_id> child(entry_id parent, std::string_view name) const {
        const auto* id = children_.find(folder::placement_view{parent, name});
        return id ? std::optional<entry_id>(*id) : std::nullopt;
    }

    /// Ids of the entries in a directory, in order of name. Excludes parked entries, which are temporarily in staging.
    std::vector<entry_id> children(entry_id parent) const {
        std::vector<entry_id> ids;
        for (auto it = children_.lower_bound(folder::placement{parent, {}}); it != children_.end(); ++it) {
            if (it->first.parent != parent) break;
            ids.push_back(it->second);
        }
        return ids;
    }
    bool has_children(entry_id parent) const {
        auto it = children_.lower_bound(folder::placement{parent, {}});
        return it != children_.end() && it->first.parent == parent;
    }

    /// The top directory of the volume that contains `id`, or root_entry for the root's own file system.
    entry_id volume_of(entry_id id) const {
        if (!has_mount_or_held()) return root_entry;
        for (std::size_t steps = 0; id != root_entry && steps <= size(); ++steps) {
            const local_record* const record = find(id);
            if (!record) break;
            if (record->disk.mount == mount_point::yes && record->type == folder::entry_type::directory) return id;
            id = record->where.parent;
        }
        return root_entry;
    }

    /// The local record with the inode of `status`, or null. Among several, prefers one with the same size, mode and
    /// mtime. `directory` is where the inode was found. Only records on the volume of `directory` match, since inode
    /// numbers are unique only within a file system.
    const local_record* find_inode(const file_status& status, entry_id directory) const {
        const auto is_here = [&](const local_record& r) {
            if (!has_mount_or_held()) return true;
            const bool is_mount = status.mount == mount_point::yes, was_mount = r.disk.mount == mount_point::yes;
            return is_mount == was_mount && (is_mount || volume_of(r.where.parent) == volume_of(directory));
        };
        const local_record* as_recorded =
            claimant(status, [&](const local_record& r) { return same_state_but_ctime(r.disk, status) && is_here(r); });
        return as_recorded ? as_recorded : claimant(status, is_here);
    }
    const local_record* find_inode(const file_status& status) const { return find_inode(status, root_entry); }

    /// Another local record with the same inode as `record`, or null. One of the two is then out of date: its file was
    /// moved or removed. Returns null for hard links and bind mounts, which share an inode legitimately.
    const local_record* rival(const local_record& record) const {
        if (may_have_more_names(record.disk)) return nullptr;
        return claimant(record.disk, [&](const local_record& r) {
            return r.id != record.id && volume_of(r.id) == volume_of(record.id);
        });
    }

    /// The paths of other local records with the same inode. They are hard links, or are out of date.
    std::vector<std::string> other_paths_of(const local_record& record) const {
        std::vector<std::string> paths;
        (void)claimant(record.disk, [&](const local_record& r) {
            if (r.id == record.id || volume_of(r.id) != volume_of(record.id)) return false;
            if (auto path = path_of(r.id)) paths.push_back(std::move(*path));
            return false;
        });
        return paths;
    }

    /// The id at a path ("" is the root), or nothing if a component is unknown.
    std::optional<entry_id> resolve(std::string_view path) const {
        entry_id at = root_entry;
        while (!path.empty()) {
            const auto slash = path.find('/');
            const auto next = child(at, path.substr(0, slash));
            if (!next) return std::nullopt;
            at = *next;
            path = slash == std::string_view::npos ? std::string_view{} : path.substr(slash + 1);
        }
        return at;
    }

    /// The path of an entry ("" for the root). Returns nothing if the entry or an ancestor is unknown or parked in
    /// staging, or if damaged records form a cycle.
    std::optional<std::string> path_of(entry_id id) const { return build_path(id, /*through_parked=*/false); }
    /// Like path_of(), but a parked entry counts as being at its recorded place.
    std::optional<std::string> last_path_of(entry_id id) const { return build_path(id, /*through_parked=*/true); }

    std::optional<std::string> path_of(const folder::placement& where) const {
        auto parent = path_of(where.parent);
        if (!parent) return std::nullopt;
        return parent->empty() ? where.name : *parent + "/" + where.name;
    }

    /// Adds or replaces the record of `record.id`. Precondition: no other entry has the same parent and name.
    void put(const local_record& record) {
        const local_record* old = find(record.id);
        const bool stays = old && !old->parked && !record.parked && old->where == record.where;
        if (old && !old->parked && !stays) children_.erase(old->where);
        if (!record.parked && !stays) {
            LOCKSTEP_ASSERT(!children_.find(record.where));
            children_.assign(record.where, record.id);
        }
        const bool same_number = old && old->disk.inode == record.disk.inode;
        if (old && !same_number) by_inode_.erase({old->disk.inode, record.id});
        if (!same_number) by_inode_.assign({record.disk.inode, record.id}, true);
        if (is_mount_or_held(record)) marked_.assign(record.id, true);
        else if (old && is_mount_or_held(*old)) marked_.erase(record.id);
        by_id_.assign(record.id, std::make_shared<const local_record>(record));
    }

    void erase(entry_id id) {
        const local_record* record = find(id);
        if (!record) return;
        if (!record->parked) children_.erase(record->where);
        by_inode_.erase({record->disk.inode, id});
        if (is_mount_or_held(*record)) marked_.erase(id);
        by_id_.erase(id);
    }

    /// "Marked" entries are mount points and held entries (see `hold`). They are few, and have an index of their own.
    static bool is_mount_or_held(const local_record& record) noexcept {
        return record.held != hold::none || record.disk.mount == mount_point::yes;
    }
    bool has_mount_or_held() const noexcept { return !marked_.empty(); }
    /// Calls f(record, path) for each mount point and each held entry (see `hold`) that has a path.
    template <class F>
    void for_each_mount_or_held(F f) const {
        for (auto at = marked_.begin(); at != marked_.end(); ++at)
            if (const auto path = path_of(at->first)) f(*find(at->first), *path);
    }

    /// Whether the chain of parents leads from `id` to the root, or to an entry that is parked in staging.
    bool is_rooted(entry_id id) const {
        for (std::size_t steps = 0; id != root_entry; ++steps) {
            const local_record* record = find(id);
            if (!record || steps > size()) return false;
            if (record->parked) return true;
            id = record->where.parent;
        }
        return true;
    }

    std::size_t size() const { return by_id_.size(); }

    template <class F>
    void for_each(F f) const {
        for (auto it = by_id_.begin(); it != by_id_.end(); ++it) f(*it->second);
    }

    /// Calls f(id, before, after) for each record that was stored anew, in order of id. A missing record is nullptr.
    template <class F>
    friend void diff(const local_tree& before, const local_tree& after, F f) {
        diff(before.by_id_, after.by_id_,
             [&](entry_id id, const auto* a, const auto* b) { f(id, a ? a->get() : nullptr, b ? b->get() : nullptr); });
    }

    /// Asserts that the indexes by place, by inode and by mark list exactly the records. Complexity: O(n log n).
    void check_invariants() const {
        std::size_t placed = 0, marked = 0;
        for (const auto& [id, record] : by_id_) {
            LOCKSTEP_ASSERT(record->id == id);
            LOCKSTEP_ASSERT(by_inode_.find(std::pair(record->disk.inode, id)));
            if (!record->parked) {
                LOCKSTEP_ASSERT(child(record->where.parent, record->where.name) == id);
                ++placed;
            }
            if (is_mount_or_held(*record)) {
                LOCKSTEP_ASSERT(marked_.find(id));
                ++marked;
            }
        }
        // Each record is in its indexes, so a larger index has an item without a record.
        LOCKSTEP_ASSERT(by_inode_.size() == size());
        LOCKSTEP_ASSERT(children_.size() == placed);
        LOCKSTEP_ASSERT(marked_.size() == marked);
    }

private:
    std::optional<std::string> build_path(entry_id id, bool through_parked) const {
        std::string path;
        for (std::size_t steps = 0; id != root_entry; ++steps) {
            const local_record* record = find(id);
            if (!record || (record->parked && !through_parked) || steps > size()) return std::nullopt;
            path = path.empty() ? record->where.name : record->where.name + "/" + path;
            id = record->where.parent;
        }
        return path;
    }

    template <class F>
    const local_record* claimant(const file_status& status, F wanted) const {
        if (status.inode == 0) return nullptr;  // the inode is unknown
        for (auto it = by_inode_.lower_bound(std::pair(status.inode, entry_id{})); it != by_inode_.end(); ++it) {
            if (it->first.first != status.inode) break;
            const local_record* record = find(it->first.second);
            if (same_inode(record->disk, status) && wanted(*record)) return record;
        }
        return nullptr;
    }

    root_status root_;
    persistent_map<entry_id, std::shared_ptr<const local_record>> by_id_;
    persistent_map<folder::placement, entry_id, folder::placement_less> children_;
    persistent_map<std::pair<std::uint64_t, entry_id>, bool> by_inode_;  // a set; the values are unused
    persistent_map<entry_id, bool> marked_;                              // a set: mount points and held entries
};

}  // namespace lockstep::sync
