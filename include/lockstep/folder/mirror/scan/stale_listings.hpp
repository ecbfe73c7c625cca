// Schedules a new listing of each directory that has changed. A missing file counts as removed if its directory's mtime
// has changed since the last complete listing (removal_evidence.hpp). So until a changed directory is listed again, any
// file lost from it would count as removed. The next full scan is too late for that. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>

#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

class stale_listings {
public:
    bool contains(const std::string& directory) const { return waiting_.contains(directory); }
    /// Large directories wait longer, because it takes longer to list them.
    void add(const std::string& directory, std::size_t entries, time_point now) {
        const time_point when = now + pause + entries * pause_per_entry;
        if (waiting_.insert(directory).second) order_.emplace(when, directory);
    }

    std::vector<std::string> take_due(time_point now) {
        std::vector<std::string> directories;
        while (!order_.empty() && order_.begin()->first <= now) {
            directories.push_back(std::move(order_.extract(order_.begin()).value().second));
            waiting_.erase(directories.back());
        }
        return directories;
    }
    time_point next_due() const { return order_.empty() ? never : order_.begin()->first; }

private:
    static constexpr duration pause = std::chrono::milliseconds(100);
    static constexpr duration pause_per_entry = std::chrono::microseconds(100);

    std::set<std::string> waiting_;
    std::set<std::pair<time_point, std::string>> order_;  ///< the directories of waiting_, by due time
};

}  // namespace lockstep::sync
