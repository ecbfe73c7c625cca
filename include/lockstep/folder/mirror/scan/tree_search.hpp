// Lists all directories, and matches their names with the local tree by inode. It reads no file. Blocking: runs on a
// lane, in steps, so that scans go on meanwhile.
#pragma once

#include <lockstep/folder/mirror/local/ignore_view.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/shortage.hpp>

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// The inode of an entry, at another place than its record has.
struct moved_inode {
    entry_id entry;
    std::string path;
    file_status disk;
    std::uint64_t replaced_inode = 0;  ///< the number in the record of that place, if it had one
    std::vector<entry_id> sought{};    ///< those of the sought entries that are `entry`, or were above it
};

template <file_system FileSystem>
class tree_search {
    using directory = typename FileSystem::directory;

public:
    tree_search(FileSystem& fs, root_location root, local_tree local, ignore_view ignore, std::set<entry_id> sought)
        : fs_(fs), root_(std::move(root)), local_(std::move(local)), ignore_(std::move(ignore)),
          sought_(std::move(sought)) {}

    /// Lists directories until it has seen `names_max` names. After an error, the step can be repeated.
    result<> step(std::size_t names_max) try {
        auto root = open_root(fs_, root_);
        if (!root) return root.error();
        for (std::size_t names = 0; names < names_max && !is_done();) names += 1 + list_next(root->root);
        return {};
    } catch (const detail::shortage& met) {
        return met.why;
    }

    bool is_done() const noexcept { return unlisted_.empty(); }
    /// The sought entries that have moved, and those that have left a sought directory.
    std::vector<moved_inode> take_moved() { return std::move(moved_); }

private:
    struct place {
        std::string path;
        entry_id nearest = root_entry;  ///< the directory's entry, or else that of the nearest known one above it
        bool is_known = true;
    };

    /// Returns the number of names. Changes nothing if it throws.
    std::size_t list_next(directory& root) {
        const place above = unlisted_.back();
        auto here = detail::conclusive(fs_.open_directory_at(root, above.path));
        const auto items = here ? detail::conclusive(fs_.list(*here)) : here.error();
        std::vector<std::pair<std::string, file_status>> others;
        if (items)
            for (const directory_item& item : *items)
                if (needs_status(above, item))
                    if (const auto now = detail::conclusive(fs_.status_at(*here, item.name)))
                        others.emplace_back(item.name, *now);
        unlisted_.pop_back();
        for (const auto& [name, disk] : others) match(above, name, disk);
        return items ? items->size() : 0;
    }

    known_record recorded_at(const place& above, const std::string& name) const {
        const auto id = above.is_known ? local_.child(above.nearest, name) : std::nullopt;
        return id ? local_.find(*id) : std::nullopt;
    }

    bool needs_status(const place& above, const directory_item& item) const {
        if (item.type == file_type::directory) return item.name != control_directory;
        const known_record there = recorded_at(above, item.name);
        return (!there || there->disk.inode != item.inode) && local_.has_inode_number(item.inode);
    }

    /// Like a scan, it enters neither ignored directories nor unknown mounts. No rename can cross into a mount.
    void match(const place& above, const std::string& name, const file_status& disk) {
        std::string path = folder::join(above.path, name);
        const bool is_directory = disk.type == file_type::directory;
        known_record known = recorded_at(above, name);
        if (!folder::is_within_limits(path) || (!known && ignore_.matches(path, is_directory))) return;
        if (!known || !same_inode(known->disk, disk)) {
            const std::uint64_t replaced = known ? known->disk.inode : 0;
            known = local_.find_inode(disk, above.nearest);
            if (known) note_moved({known->id, path, disk, replaced});
        }
        if (is_directory && (known || disk.mount != mount_point::yes))
            unlisted_.push_back({std::move(path), known ? known->id : above.nearest, known.has_value()});
    }

    void note_moved(moved_inode found) {
        for (known_record at = local_.find(found.entry); at; at = local_.find(at->where.parent))
            if (sought_.contains(at->id)) found.sought.push_back(at->id);
        if (!found.sought.empty()) moved_.push_back(std::move(found));
    }

    FileSystem& fs_;
    const root_location root_;
    const local_tree local_;
    const ignore_view ignore_;
    const std::set<entry_id> sought_;
    std::vector<place> unlisted_{place{}};
    std::vector<moved_inode> moved_;
};

}  // namespace lockstep::sync
