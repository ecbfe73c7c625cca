// Finds out whether a scan that found a renamed directory missed earlier edits in it. The hints of these edits have the
// old path, where nothing can be scanned any more. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/sync/local_tree.hpp>
#include <lockstep/sync/scan_types.hpp>
#include <lockstep/sync/staging.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep {

class incomplete_moves {
public:
    /// Call after each scan, before mark_incomplete().
    template <class Directory>
    void scanned(const sync::scan_result<Directory>& result, const std::vector<sync::scan_target>& targets,
                 time_point now) {
        std::erase_if(missed_, [now](const auto& missed) { return now - missed.second > remembered; });
        for (const auto& target : result.unreachable) missed_[place_of(target)] = now;
        scanned_.clear();
        whole_.clear();
        for (const auto& target : targets) {
            scanned_.insert(place_of(target));
            if (target.inside && target.deep) whole_.push_back(target.path);
        }
    }

    /// Marks the moves of directories in which earlier edits are still to be found. `has_changes(path)` returns whether
    /// changes below a path will be scanned.
    template <class News>
    void mark_incomplete(std::vector<sync::finding>& findings, const sync::local_tree& local, News has_changes) const {
        for (sync::finding& found : findings) {
            const bool is_move = found.what == sync::finding::kind::moved && found.disk.type == file_type::directory;
            const auto before = is_move ? local.path_of(found.entry) : std::nullopt;
            if (!before) continue;
            const auto has_all = [&](const std::string& path) { return sync::lies_in(*before, path); };
            found.incomplete = has_changes(*before) || any_in(missed_, *before) || any_in(scanned_, *before) ||
                               std::ranges::any_of(whole_, has_all);
        }
    }

private:
    static constexpr duration remembered = std::chrono::seconds(2);

    /// The key of a target. A scan inside a directory is sorted among the paths below that directory.
    static std::string place_of(const sync::scan_target& target) {
        return target.inside ? target.path + "/" : target.path;
    }
    template <class Places>
    static bool any_in(const Places& places, const std::string& directory) {
        const std::string prefix = directory + "/";
        const auto at = places.lower_bound(prefix);
        if (at == places.end()) return false;
        if constexpr (requires { at->first; }) return at->first.starts_with(prefix);
        else return at->starts_with(prefix);
    }

    std::map<std::string, time_point> missed_;
    std::set<std::string> scanned_;   ///< the targets of the last scan
    std::vector<std::string> whole_;  ///< directories that the last scan listed with all that is below them
};

}  // namespace lockstep
