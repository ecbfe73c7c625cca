// The paths and entries of the failed steps in a batch. Later steps assume that earlier ones succeeded, so a step at or
// below such a path could hit the wrong file. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <set>
#include <string>

namespace lockstep::sync {

class failed_paths {
public:
    /// Remembers the entry and the paths of a step that failed.
    void add(const disk_action& action) {
        entries_.insert(action.entry);
        for (const auto& path : {action.path, action.to_path})
            if (!path.empty()) paths_.insert(path);
    }

    /// Whether a later step depends on one that failed.
    bool affects(const disk_action& action) const {
        return entries_.contains(action.entry) || lies_in_any(action.path, paths_) ||
               lies_in_any(action.to_path, paths_);
    }

private:
    std::set<std::string> paths_;
    std::set<entry_id> entries_;
};

}  // namespace lockstep::sync
