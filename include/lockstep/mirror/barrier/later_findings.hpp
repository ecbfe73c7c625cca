// Decides which findings of a scan belong to later barriers than its batch does. Does no I/O.
//
// A batch has the oldest barrier generation of its targets, and many findings request another scan. If all had the
// batch's generation, continuous edits would pass it on from batch to batch, and its barrier would never pass. So a
// finding about a file has the generation of its own target, unless the file may have come from an older target.
#pragma once

#include <lockstep/mirror/local/scan_types.hpp>
#include <lockstep/mirror/scan/scan_queue.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

class later_findings {
public:
    later_findings() = default;
    explicit later_findings(const scan_queue::batch& batch) {
        bool has_older_removal = false;
        for (std::size_t i = 0; i < batch.targets.size(); ++i) {
            if (batch.targets[i].inside) return;  // a listing may find old edits of any path
            has_older_removal |= batch.targets[i].removal_seen && batch.generations[i] == batch.generation;
        }
        for (std::size_t i = 0; i < batch.targets.size(); ++i)
            if (batch.generations[i] > batch.generation && !(has_older_removal && batch.targets[i].moved_here))
                later_.emplace(batch.targets[i].path, batch.generations[i]);
    }

    /// Call with the findings of the batch. A directory keeps the batch's generation, since it may hold older edits.
    /// So does the new path of a file whose old path does. Otherwise a barrier would hurry only the scans of the old
    /// path, and the rename would become a removal.
    void scanned(const std::vector<finding>& findings) {
        if (later_.empty()) return;
        std::set<entry_id> missed_earlier;
        for (const finding& found : findings)
            if (found.what == finding::kind::vanished && !later_.contains(found.path))
                missed_earlier.insert(found.entry);
        for (const finding& found : findings)
            if (found.disk.type == file_type::directory || missed_earlier.contains(found.entry))
                later_.erase(found.path);
    }

    std::uint64_t generation_of(const finding& found, std::uint64_t of_batch) const {
        const auto later = later_.find(found.path);
        return later == later_.end() ? of_batch : later->second;
    }

private:
    std::map<std::string, std::uint64_t> later_;  ///< barrier generations by path
};

}  // namespace lockstep::sync
