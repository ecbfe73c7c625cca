// Decides which findings of a scan belong to later barriers than its batch does. Does no I/O.
//
// A batch has the oldest barrier generation of its targets, and many findings request another scan. If all had the
// batch's generation, continuous edits would pass it on from batch to batch, and its barrier would never pass. So a
// finding about a file has the generation of its own target, unless the file may have come from an older target.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/scan/scan_queue.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace lockstep::sync {

class later_findings {
public:
    later_findings() = default;
    /// A name that something was renamed to is as old as the oldest name that was removed.
    explicit later_findings(const scan_queue::batch& batch) {
        if (std::ranges::any_of(batch.targets, &scan_target::inside)) return;  // a listing may find any old edit
        std::uint64_t oldest_removal = scan_queue::background;
        for (std::size_t i = 0; i < batch.targets.size(); ++i)
            if (batch.targets[i].removal_seen) oldest_removal = std::min(oldest_removal, batch.generations[i]);
        for (std::size_t i = 0; i < batch.targets.size(); ++i) {
            const std::uint64_t own = batch.generations[i];
            by_path_[batch.targets[i].path] = batch.targets[i].moved_here ? std::min(own, oldest_removal) : own;
        }
    }

    /// Call with the findings of the batch. A directory keeps the batch's generation, since it may hold older edits. So
    /// does a file's new path if the former one is older. Otherwise a barrier would hurry only the scans of the former
    /// path, and the rename would become a removal.
    void scanned(const std::vector<finding>& findings) {
        if (by_path_.empty()) return;
        std::map<entry_id, std::uint64_t> missed;
        for (const finding& found : findings) {
            if (found.what != finding::kind::vanished) continue;
            // The scan of a path below a missing directory reports only that directory.
            const auto below = by_path_.lower_bound(found.path + "/");
            if (below != by_path_.end() && lies_in(below->first, found.path)) by_path_.erase(found.path);
            missed[found.entry] = generation_of(found, 0);
        }
        for (const finding& found : findings) {
            const auto former = missed.find(found.entry);
            const bool was_missed_earlier = former != missed.end() && former->second < generation_of(found, 0);
            if (found.disk.type == file_type::directory || was_missed_earlier) by_path_.erase(found.path);
        }
    }

    std::uint64_t generation_of(const finding& found, std::uint64_t of_batch) const {
        const auto own = by_path_.find(found.path);
        return own == by_path_.end() ? of_batch : own->second;
    }

private:
    std::map<std::string, std::uint64_t> by_path_;  ///< a path that is not listed has the generation of the batch
};

}  // namespace lockstep::sync
