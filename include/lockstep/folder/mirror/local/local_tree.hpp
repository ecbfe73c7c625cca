// The local tree: the files and directories that this node last saw or wrote on its disk. Copies share structure, so
// each job can cheaply take its own. A tree named `local` is the node's current knowledge. A tree named `synced` is the
// part that is committed and durable, as stored in the journal (journal_records.hpp).
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/persistent_index.hpp>
#include <lockstep/folder/mirror/local/packed_record.hpp>
#include <lockstep/folder/mirror/local/time_grain.hpp>

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::sync {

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

/// Lookups return copies, since the records are stored in packed form.
///
/// Thread safety: a value. Copies share structure and may be read on other threads.
class local_tree {
public:
    const root_status& root() const noexcept { return root_; }
    void set_root(const root_status& root) { root_ = root; }

    /// Resets `listed_ns` of `directory` to unknown. Call when adding a child: the last complete listing did not
    /// include that child, so the listing cannot tell later whether the child was removed.
    void doubt_listing(entry_id directory) {
        if (directory == root_entry) root_.listed_ns = 0;
        known_record known = find(directory);
        if (!known || known->listed_ns == 0) return;
        known->listed_ns = 0;
        put(*known);
    }

    known_record find(entry_id id) const { return unpacked(by_id_.find(id)); }
    bool contains(entry_id id) const noexcept { return by_id_.find(id) != nullptr; }
    /// The record at a path. The root has none.
    known_record find_path(std::string_view path) const { return unpacked(record_at(path)); }

    known_record find_at(const folder::placement& where) const { return unpacked(children_.find(view_of(where))); }
    std::optional<entry_id> child(entry_id parent, std::string_view name) const {
        const packed_record* const record = children_.find({parent, name});
        return record ? std::optional(record->id()) : std::nullopt;
    }

    /// Ids of the entries in a directory, in order of name. Excludes parked entries, which are temporarily in staging.
    std::vector<entry_id> children(entry_id parent) const {
        std::vector<entry_id> ids;
        children_.visit_from({parent, {}}, [&](const packed_record& record) {
            if (record.where().parent == parent) ids.push_back(record.id());
            return record.where().parent == parent;
        });
        return ids;
    }
    /// Calls f(const local_record&) with a temporary copy of each record that children() lists.
    template <class F>
    void for_each_child(entry_id parent, F f) const {
        children_.visit_from({parent, {}}, [&](const packed_record& record) {
            if (record.where().parent == parent) f(record.unpacked());
            return record.where().parent == parent;
        });
    }
    bool has_children(entry_id parent) const {
        const packed_record* const first = children_.first_from({parent, {}});
        return first && first->where().parent == parent;
    }

    /// The top directory of the volume that contains `id`, or root_entry for the root's own file system.
    entry_id volume_of(entry_id id) const {
        if (!has_mount_or_held()) return root_entry;
        for (std::size_t steps = 0; id != root_entry && steps <= size(); ++steps) {
            const packed_record* const record = by_id_.find(id);
            if (!record) break;
            const bool is_directory = record->entry()->type == folder::entry_type::directory;
            if (record->disk().mount == mount_point::yes && is_directory) return id;
            id = record->where().parent;
        }
        return root_entry;
    }

    /// The local record with the inode of `status`. Among several, prefers one with the same size, mode and mtime.
    /// `directory` is where the inode was found. Only records on the volume of `directory` match, since inode numbers
    /// are unique only within a file system.
    known_record find_inode(const file_status& status, entry_id directory = root_entry) const {
        const auto is_here = [&](const packed_record& r) {
            if (!has_mount_or_held()) return true;
            const bool is_mount = status.mount == mount_point::yes, was_mount = r.disk().mount == mount_point::yes;
            return is_mount == was_mount && (is_mount || volume_of(r.where().parent) == volume_of(directory));
        };
        const packed_record* const as_recorded = claimant(
            status, [&](const packed_record& r) { return same_state_but_ctime(r.disk(), status) && is_here(r); });
        return unpacked(as_recorded ? as_recorded : claimant(status, is_here));
    }

    /// Whether find_inode() may find an inode with this number.
    bool has_inode_number(std::uint64_t number) const {
        const packed_record* const first = by_inode_.first_from({number, entry_id{}});
        return first && first->disk().inode == number;
    }

    /// Another local record with the same inode as `record`. One of the two is then out of date: its file was moved or
    /// removed. Returns nothing for hard links and bind mounts, which share an inode legitimately.
    known_record rival(const local_record& record) const {
        if (may_have_more_names(record.disk)) return std::nullopt;
        return unpacked(claimant(record.disk, [&](const packed_record& r) {
            return r.id() != record.id && volume_of(r.id()) == volume_of(record.id);
        }));
    }

    /// The paths of other local records with the same inode. They are hard links, or are out of date.
    std::vector<std::string> other_paths_of(const local_record& record) const {
        std::vector<std::string> paths;
        (void)claimant(record.disk, [&](const packed_record& r) {
            if (r.id() == record.id || volume_of(r.id()) != volume_of(record.id)) return false;
            if (auto path = path_of(r.id())) paths.push_back(std::move(*path));
            return false;
        });
        return paths;
    }

    /// The id at a path ("" is the root), or nothing if a component is unknown.
    std::optional<entry_id> resolve(std::string_view path) const {
        if (path.empty()) return root_entry;
        const packed_record* const record = record_at(path);
        return record ? std::optional(record->id()) : std::nullopt;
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
        const packed_record* const old = by_id_.find(record.id);
        store(record, old ? old->entry() : nullptr);
    }

    void erase(entry_id id) {
        const packed_record* const record = by_id_.find(id);
        if (!record) return;
        if (!record->parked()) children_.erase(place_of{}(*record));
        by_inode_.erase(inode_of{}(*record));
        marked_.erase(id);
        unequal_.erase(id);
        replace_fitted(record, nullptr);
        by_id_.erase(id);
    }

    /// If the disk holds the committed entry `id`, keeps that entry in memory only once. Changes no record.
    void share(entry_id id, const folder::tree& committed) {
        const packed_record* const old = by_id_.find(id);
        folder::shared_entry entry = committed.share(id);
        if (!old || !entry || old->entry() == entry) return;
        if (const local_record record = old->unpacked(); holds(record, *entry)) store(record, std::move(entry));
    }
    /// An equal tree in which all such entries are shared. It has no memory in common with this one, so the allocator
    /// gets whole pages back. Complexity: O(n log n).
    local_tree sharing(const folder::tree& committed) const {
        local_tree shared;
        shared.root_ = root_;
        for_each([&](const local_record& record) { shared.store(record, committed.share(record.id)); });
        return shared;
    }

    /// "Marked" entries are mount points and held entries (see `hold`). They are few, and have an index of their own.
    bool has_mount_or_held() const noexcept { return !marked_.empty(); }
    /// Calls f(record, path) for each mount point and each held entry (see `hold`) that has a path.
    template <class F>
    void for_each_mount_or_held(F f) const {
        marked_.for_each([&](const packed_record& record) {
            if (const auto path = path_of(record.id())) f(record.unpacked(), *path);
        });
    }

    /// Whether one of them is at or below `directory`.
    bool has_mount_or_held_in(std::string_view directory) const {
        bool has_one = false;
        for_each_mount_or_held(
            [&](const local_record&, const std::string& top) { has_one |= lies_in(top, directory); });
        return has_one;
    }
    /// Calls f(const local_record&) for each held entry, with or without a path.
    template <class F>
    void for_each_held(F f) const {
        marked_.for_each([&](const packed_record& record) {
            if (record.held() != hold::none) f(record.unpacked());
        });
    }

    /// Calls f(const local_record&) for the records for which has_unequal_xattrs() holds, until it returns false.
    /// Returns the number of all such records.
    template <class F>
    std::size_t visit_unequal_xattrs(F f) const {
        unequal_.visit_from(root_entry, [&](const packed_record& record) { return f(record.unpacked()); });
        return unequal_.size();
    }

    /// Whether any record has a `fit`.
    bool has_fitted() const noexcept { return !fitted_.empty(); }
    /// Like visit_unequal_xattrs(), for the records with a `fit`.
    template <class F>
    std::size_t visit_fitted(F f) const {
        const content_key first{{}, std::numeric_limits<std::int64_t>::min(), root_entry};
        fitted_.visit_from(first, [&](const packed_record& record) { return f(record.unpacked()); });
        return fitted_.size();
    }
    /// The same for those with this content, and this mtime on the disk.
    template <class F>
    void visit_fitted_with(const content_hash& hash, std::int64_t mtime_ns, F f) const {
        fitted_.visit_from(content_key{hash, mtime_ns, root_entry}, [&](const packed_record& record) {
            return record.entry()->hash == hash && record.disk().mtime_ns == mtime_ns && f(record.unpacked());
        });
    }
    /// The accounts that any record lacks. Linear in the number of records with a `fit`.
    missing_accounts all_missing() const {
        missing_accounts all;
        fitted_.for_each([&](const packed_record& r) { all.insert(r.fit()->missing.begin(), r.fit()->missing.end()); });
        return all;
    }
    /// Grows whenever all_missing() may have changed.
    std::uint64_t fit_changes() const noexcept { return fit_changes_; }

    /// Whether the chain of parents leads from `id` to the root, or to an entry that is parked in staging.
    bool is_rooted(entry_id id) const {
        for (std::size_t steps = 0; id != root_entry; ++steps) {
            const packed_record* const record = by_id_.find(id);
            if (!record || steps > size()) return false;
            if (record->parked()) return true;
            id = record->where().parent;
        }
        return true;
    }

    std::size_t size() const { return by_id_.size(); }
    /// Whether any record has had metadata, also one that is erased.
    bool has_had_metadata() const noexcept { return has_had_metadata_; }

    /// Calls f(const local_record&) with a temporary copy of each record, in order of id.
    template <class F>
    void for_each(F f) const {
        by_id_.for_each([&](const packed_record& record) { f(record.unpacked()); });
    }

    /// The record with the lowest id above `after`, if any.
    known_record first_after(entry_id after) const {
        known_record next;
        by_id_.visit_from(after, [&](const packed_record& r) {
            if (r.id() != after) next = r.unpacked();
            return !next;
        });
        return next;
    }

    /// Like for_each(), for the unverified files with ids above `after`, until f returns false.
    template <class F>
    void visit_unverified(entry_id after, F f) const {
        by_id_.visit_from(
            after, [&](const packed_record& r) { return !r.unverified() || r.id() == after || f(r.unpacked()); });
    }

    /// Calls f(id, before, after) with two known_records for each record that was stored anew, in order of id.
    template <class F>
    friend void diff(const local_tree& before, const local_tree& after, F f) {
        diff(before.by_id_, after.by_id_,
             [&](const packed_record* a, const packed_record* b) { f((a ? a : b)->id(), unpacked(a), unpacked(b)); });
    }

    /// Asserts that the indexes by place, by inode and by mark list exactly the records. Complexity: O(n log n).
    void check_invariants() const {
        std::size_t placed = 0, marked = 0;
        by_id_.for_each([&](const packed_record& record) {
            LOCKSTEP_ASSERT(by_inode_.find(inode_of{}(record)) == &record);
            if (!record.parked()) {
                LOCKSTEP_ASSERT(children_.find(place_of{}(record)) == &record);
                ++placed;
            }
            if (is_mount_or_held(record)) {
                LOCKSTEP_ASSERT(marked_.find(record.id()) == &record);
                ++marked;
            }
        });
        // Each record is in its indexes, so a larger index has an item without a record.
        LOCKSTEP_ASSERT(by_inode_.size() == size());
        LOCKSTEP_ASSERT(children_.size() == placed);
        LOCKSTEP_ASSERT(marked_.size() == marked);
    }

private:
    using shared_packed = boost::intrusive_ptr<const packed_record>;
    struct id_of {
        entry_id operator()(const packed_record& r) const noexcept { return r.id(); }
    };
    struct place_of {
        folder::placement_view operator()(const packed_record& r) const noexcept { return view_of(r.where()); }
    };
    struct inode_of {
        std::pair<std::uint64_t, entry_id> operator()(const packed_record& r) const noexcept {
            return {r.disk().inode, r.id()};
        }
    };

    using content_key = std::tuple<content_hash, std::int64_t, entry_id>;
    struct content_of {
        content_key operator()(const packed_record& r) const noexcept {
            return {r.entry()->hash, r.disk().mtime_ns, r.id()};
        }
    };

    void replace_fitted(const packed_record* old, const packed_record* fresh) {
        if (old && old->fit()) fitted_.erase(content_of{}(*old));
        if (fresh && fresh->fit()) fitted_.put(fresh);
        if ((old ? old->fit() : shared_fit()) != (fresh ? fresh->fit() : shared_fit())) ++fit_changes_;
    }

    static known_record unpacked(const packed_record* r) { return r ? known_record(r->unpacked()) : std::nullopt; }
    static bool is_mount_or_held(const packed_record& r) noexcept {
        return r.held() != hold::none || r.disk().mount == mount_point::yes;
    }

    void store(const local_record& record, folder::shared_entry candidate) {
        shared_packed fresh(new packed_record(record, std::move(candidate), recent_));
        const packed_record* const old = by_id_.find(record.id);
        const bool stays = old && !old->parked() && !record.parked && old->where() == record.where;
        if (old && !old->parked() && !stays) children_.erase(place_of{}(*old));
        if (!record.parked) {
            LOCKSTEP_ASSERT(stays || !children_.find(place_of{}(*fresh)));
            children_.put(fresh.get());
        }
        if (old && old->disk().inode != record.disk.inode) by_inode_.erase(inode_of{}(*old));
        by_inode_.put(fresh.get());
        if (is_mount_or_held(*fresh)) marked_.put(fresh.get());
        else marked_.erase(record.id);
        if (has_unequal_xattrs(record)) unequal_.put(fresh.get());
        else unequal_.erase(record.id);
        replace_fitted(old, fresh.get());
        has_had_metadata_ = has_had_metadata_ || record.metadata;
        by_id_.put(std::move(fresh));
    }

    const packed_record* record_at(std::string_view path) const {
        const packed_record* record = nullptr;
        while (!path.empty()) {
            const auto slash = path.find('/');
            record = children_.find({record ? record->id() : root_entry, path.substr(0, slash)});
            if (!record || slash == std::string_view::npos) break;
            path.remove_prefix(slash + 1);
        }
        return record;
    }

    std::optional<std::string> build_path(entry_id id, bool through_parked) const {
        std::string path;
        for (std::size_t steps = 0; id != root_entry; ++steps) {
            const packed_record* const record = by_id_.find(id);
            if (!record || (record->parked() && !through_parked) || steps > size()) return std::nullopt;
            path = path.empty() ? record->where().name : record->where().name + "/" + path;
            id = record->where().parent;
        }
        return path;
    }

    template <class F>
    const packed_record* claimant(const file_status& status, F wanted) const {
        if (status.inode == 0) return nullptr;  // the inode is unknown
        const packed_record* found = nullptr;
        by_inode_.visit_from({status.inode, entry_id{}}, [&](const packed_record& record) {
            if (same_inode(record.disk(), status) && wanted(record)) found = &record;
            return !found && record.disk().inode == status.inode;
        });
        return found;
    }

    root_status root_;
    persistent_index<shared_packed, id_of> by_id_;  ///< keeps the records of the other indexes alive
    persistent_index<const packed_record*, place_of> children_;
    persistent_index<const packed_record*, inode_of> by_inode_;
    persistent_index<const packed_record*, id_of> marked_;   ///< mount points and held entries
    persistent_index<const packed_record*, id_of> unequal_;  ///< see has_unequal_xattrs()
    persistent_index<const packed_record*, content_of> fitted_;
    std::uint64_t fit_changes_ = 0;
    folder::recent_metadata recent_;
    bool has_had_metadata_ = false;
};

}  // namespace lockstep::sync
