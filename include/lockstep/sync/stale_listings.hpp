// Directories that changed since their names were last compared with the records, and when to compare them again. After
// that, an unchanged mtime proves that nobody removed a name that is missing. So the comparison must not wait until the
// next scan of the whole directory. Does no I/O.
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
