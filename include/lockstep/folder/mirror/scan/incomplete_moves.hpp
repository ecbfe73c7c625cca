// Detects renamed directories that may contain edits which no scan has found yet. After `echo x > a/f; mv a b`, the
// watcher reports a/f, but a scan of that path finds nothing. The move must wait until b/f is read. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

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
        // The removal of a tree misses thousands of paths, which not every scan should visit.
        if (now - pruned_at_ > remembered / 8) {
            std::erase_if(missed_, [now](const auto& missed) { return now - missed.second > remembered; });
            pruned_at_ = now;
        }
        for (const auto& target : result.unreachable) missed_[place_of(target)] = now;
        scanned_.clear();
        whole_.clear();
        for (const auto& target : targets) {
            scanned_.insert(place_of(target));
            if (target.inside && target.deep) whole_.push_back(target.path);
        }
    }

    /// Sets `incomplete` on each directory move whose old path has pending or recent scans, since the rename hides
    /// edits from these scans. `has_changes(path)` returns whether scans of changes below a path are pending.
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

    /// The target's path, with "/" appended if the scan lists a directory, so that any_in() counts it as inside.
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
    time_point pruned_at_{};
    std::set<std::string> scanned_;   ///< the targets of the last scan
    std::vector<std::string> whole_;  ///< directories that the last scan was to list recursively
};

}  // namespace lockstep
