// What this node's disk holds, as far as known. A persistent value, cheap to copy into offloaded work. The node's
// current knowledge is the `local` tree; its decided and durable part is the `synced` tree (see journal_records.hpp).
#pragma once

#include <lockstep/base/persistent_map.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/local_entry.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/sync/time_grain.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Why an entry is kept although a scan does not find it: there is no evidence that somebody removed it.
enum class hold : std::uint8_t {
    none,
    disk_absent,  ///< the entry is on a disk that is not mounted
    covered,      ///< another file system is mounted over the entry
    unexplained,  ///< the directory no longer lists the entry, but has not changed since it did
};

/// A local entry with the status of its file on the disk. If `stamps_trusted`, the stamps in `disk` are trusted: any
/// later write changes them. Otherwise the file was written within the clock's resolution of the scan, and the next
/// scan hashes it again. `doubted` means that the power failed since: if the content differs under the same stamps, it
/// may be damage instead of an edit.
struct local_record : folder::local_entry {
    file_status disk;
    bool stamps_trusted = true;
    bool doubted = false;
    bool maybe_open = false;  ///< the kernel could not say whether a program has the file open; not recorded
    hold held = hold::none;
    /// For a directory: its mtime when a scan last found every recorded entry in it. 0: unknown.
    std::int64_t listed_ns = 0;
    /// For the top of a mounted disk: the number of that disk (volume_identity.hpp). 0: unknown.
    std::uint64_t volume = 0;
    bool subvolume = false;  ///< the number belongs to a Btrfs subvolume, not to a mounted disk
    friend bool operator==(const local_record&, const local_record&) = default;
};

/// The inode number of the top directory of each Btrfs subvolume, and of each mounted Btrfs.
inline constexpr std::uint64_t btrfs_top_inode = 256;

/// Whether the record is the top of a Btrfs subvolume. It belongs to the file system around it, and cannot be
/// unmounted.
inline bool is_subvolume(const local_record& record) noexcept { return record.subvolume && record.volume != 0; }

/// Whether both are the same inode, and its number was not reused in between.
inline bool same_inode(const file_status& a, const file_status& b) noexcept {
    return a.inode == b.inode && a.birth_ns == b.birth_ns && a.type == b.type;
}

/// Whether no write or chmod happened in between. Ignores the ctime, which a rename changes too.
inline bool same_state_but_ctime(const file_status& a, const file_status& b) noexcept {
    return same_inode(a, b) && a.size == b.size && a.mode == b.mode && a.mtime_ns == b.mtime_ns;
}
/// Whether no write, chmod or rename happened in between.
inline bool same_state(const file_status& a, const file_status& b) noexcept {
    return same_state_but_ctime(a, b) && a.ctime_ns == b.ctime_ns;
}

/// Whether the same file may be at another path too: by a hard link, or because it is mounted over several files.
inline bool may_have_more_names(const file_status& disk) noexcept {
    return disk.links > 1 || (disk.type == file_type::regular && disk.mount == mount_point::yes);
}

/// Whether the file or directory is as recorded. For a directory only the inode counts, since its times and size change
/// with its entries.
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

/// The status of the replicated directory itself, which is not an entry. The fields are those of local_record.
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

    /// Call when adding an entry that the last complete listing of `directory` did not show. If a later scan does not
    /// find the entry, that does not prove its removal.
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

    /// Ids of the entries in a directory, in order of name. Excludes parked entries.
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

    /// The top entry of the mounted disk that holds the entry, or root_entry if it is on the root's own disk.
    entry_id volume_of(entry_id id) const {
        if (!has_marked()) return root_entry;
        for (std::size_t steps = 0; id != root_entry && steps <= size(); ++steps) {
            const local_record* const record = find(id);
            if (!record) break;
            if (record->disk.mount == mount_point::yes && record->type == folder::entry_type::directory) return id;
            id = record->where.parent;
        }
        return root_entry;
    }

    /// The entry that has this inode, if known. If several records claim it, prefers one whose state matches.
    /// `directory` is where the inode was found: only entries on the same file system match, since each file system
    /// numbers its inodes itself.
    const local_record* find_inode(const file_status& status, entry_id directory) const {
        const auto is_here = [&](const local_record& r) {
            if (!has_marked()) return true;
            const bool is_mount = status.mount == mount_point::yes, was_mount = r.disk.mount == mount_point::yes;
            return is_mount == was_mount && (is_mount || volume_of(r.where.parent) == volume_of(directory));
        };
        const local_record* as_recorded =
            claimant(status, [&](const local_record& r) { return same_state_but_ctime(r.disk, status) && is_here(r); });
        return as_recorded ? as_recorded : claimant(status, is_here);
    }
    const local_record* find_inode(const file_status& status) const { return find_inode(status, root_entry); }

    /// Another entry recorded with the same inode. Unless the inode has hard links or is mounted over several files,
    /// one of the two entries has moved or was removed. A scan will show which.
    const local_record* rival(const local_record& record) const {
        if (may_have_more_names(record.disk)) return nullptr;
        return claimant(record.disk, [&](const local_record& r) {
            return r.id != record.id && volume_of(r.id) == volume_of(record.id);
        });
    }

    /// Other paths recorded for the same inode: hard links, or entries that have moved or were removed.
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

    /// The path of an entry ("" for the root). Returns nothing if an ancestor is unknown or parked, or if damaged
    /// records put the entry below itself.
    std::optional<std::string> path_of(entry_id id) const {
        std::string path;
        for (std::size_t steps = 0; id != root_entry; ++steps) {
            const local_record* record = find(id);
            if (!record || record->parked || steps > size()) return std::nullopt;
            path = path.empty() ? record->where.name : record->where.name + "/" + path;
            id = record->where.parent;
        }
        return path;
    }

    std::optional<std::string> path_of(const folder::placement& where) const {
        auto parent = path_of(where.parent);
        if (!parent) return std::nullopt;
        return parent->empty() ? where.name : *parent + "/" + where.name;
    }

    /// Sets the record of record.id. Precondition: no other entry has its placement. Updates the indexes for place and
    /// inode only if those change, which is rare.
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
        if (is_marked(record)) marked_.assign(record.id, true);
        else if (old && is_marked(*old)) marked_.erase(record.id);
        by_id_.assign(record.id, std::make_shared<const local_record>(record));
    }

    void erase(entry_id id) {
        const local_record* record = find(id);
        if (!record) return;
        if (!record->parked) children_.erase(record->where);
        by_inode_.erase({record->disk.inode, id});
        if (is_marked(*record)) marked_.erase(id);
        by_id_.erase(id);
    }

    /// Whether an entry is the top of a mount, or is held. Few entries are.
    static bool is_marked(const local_record& record) noexcept {
        return record.held != hold::none || record.disk.mount == mount_point::yes;
    }
    bool has_marked() const noexcept { return !marked_.empty(); }
    /// Calls f(record, path) for each marked entry that has a path.
    template <class F>
    void for_each_marked(F f) const {
        for (auto at = marked_.begin(); at != marked_.end(); ++at)
            if (const auto path = path_of(at->first)) f(*find(at->first), *path);
    }

    /// Whether all ancestors of an entry are known, up to the root or a parked one.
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

private:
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
    persistent_map<entry_id, bool> marked_;                              // a set of the entries that are is_marked()
};

}  // namespace lockstep::sync
