// Remembers the records of fitted files (missing_accounts.hpp) that users have removed or replaced. Does no I/O.
// After `mv log log.1; touch log`, a scan may find the new `log` first, and `log.1` must still get its real owner.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

namespace lockstep::sync::detail {

class former_inodes {
public:
    static constexpr std::size_t records_max = 4096;

    /// Call before the finding changes the records.
    void note(const finding& found, const local_tree& local) {
        if (!local.has_fitted()) return;
        known_record old = local.find(found.entry);
        if (!old || !old->fit || same_inode(old->disk, found.disk)) return;
        if (records_.size() == records_max) records_.erase(records_.begin());
        const std::uint64_t inode = old->disk.inode;
        records_.insert_or_assign(inode, std::move(*old));
    }

    bool empty() const noexcept { return records_.empty(); }

    /// The fitted record that the inode of `found` has under another name, or had.
    known_record origin_of(const finding& found, const local_tree& local) const {
        const known_record parent = local.find_path(split_path(found.path).parent);
        known_record origin = local.find_inode(found.disk, parent ? parent->id : root_entry);
        if (const auto former = records_.find(found.disk.inode); !origin && former != records_.end())
            origin = former->second;
        if (!origin || !origin->fit || !same_inode(origin->disk, found.disk)) return std::nullopt;
        // Without birth times, a new file may have got the inode number. It would hardly have the stand-ins too.
        return found.disk.birth_ns != 0 || found.metadata.seen->owner == origin->seen->owner ? origin : std::nullopt;
    }

private:
    std::map<std::uint64_t, local_record> records_;  ///< by inode number
};

}  // namespace lockstep::sync::detail
