// Chooses the kept files that give way when kept files take too much disk space. A program that still writes to a
// chosen file loses those writes, so the files go in the order of how unlikely such a program is. Does no I/O.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <queue>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// What the choice needs to know of a kept file.
struct old_version {
    std::string_view staged;  ///< its name in staging
    std::string_view path;
    std::uint64_t version = 0;  ///< greater for a later version of the path
    std::int64_t mtime_ns = 0;
    std::uint64_t bytes = 0;
    bool removed = false;  ///< the cluster no longer has the file
    bool stays = false;    ///< it must not be chosen, but its bytes count
};

class giving_way {
public:
    /// Returns the names in staging of the files that must go, so that the others take at most `bytes_max`. Once files
    /// go for that sum, they free `spare` bytes more. Precondition: `spare <= bytes_max`. Complexity: O(n log n).
    static std::vector<std::string_view> choose(std::vector<old_version> files, std::uint64_t bytes_max,
                                                std::uint64_t spare = 0) {
        std::ranges::sort(files, {}, [](const old_version& f) { return std::tuple(f.mtime_ns, f.staged); });
        giving_way choice(std::move(files), bytes_max);
        choice.take_oversized();
        if (choice.bytes_ > bytes_max) choice.bytes_max_ -= spare;
        choice.take_oldest([](const old_version& f) { return f.removed; });
        choice.take_later_versions();
        choice.take_oldest([](const old_version&) { return true; });
        return std::move(choice.chosen_);
    }

private:
    giving_way(std::vector<old_version> files, std::uint64_t bytes_max)
        : files_(std::move(files)), bytes_max_(bytes_max) {
        for (const old_version& f : files_) bytes_ += f.bytes;
    }

    /// No other file gives way for one that alone exceeds the limit, even if that one must stay.
    void take_oversized() {
        for (old_version& f : files_) {
            if (f.bytes <= bytes_max_) continue;
            if (!f.stays) chosen_.push_back(f.staged);
            bytes_ -= std::exchange(f.bytes, 0);
        }
    }

    template <class Predicate>
    void take_oldest(Predicate is_wanted) {
        for (old_version& f : files_)
            if (bytes_ > bytes_max_ && is_wanted(f)) take(f);
    }

    /// Takes one version at a time from the path that keeps the most bytes. The first version of each path is left: a
    /// program that holds a file open for long has that one. The newest version goes last, since a save to it may still
    /// be in progress.
    void take_later_versions() {
        struct history {
            std::uint64_t bytes = 0;
            std::vector<old_version*> versions;  ///< the newest comes first
        };
        std::map<std::string_view, history> paths;
        for (old_version& f : files_) {
            if (f.bytes == 0) continue;
            paths[f.path].bytes += f.bytes;
            paths[f.path].versions.push_back(&f);
        }
        std::priority_queue<std::pair<std::uint64_t, std::string_view>> largest;
        for (auto& [path, kept] : paths) {
            std::ranges::sort(kept.versions, std::greater{},
                              [](const old_version* f) { return std::tuple(f->version, f->mtime_ns, f->staged); });
            kept.versions.pop_back();
            largest.emplace(kept.bytes, path);
        }
        while (bytes_ > bytes_max_ && !largest.empty()) {
            const std::string_view path = largest.top().second;
            largest.pop();
            history& kept = paths.at(path);
            if (kept.versions.empty()) continue;
            kept.bytes -= take(*kept.versions.back());
            kept.versions.pop_back();
            largest.emplace(kept.bytes, path);
        }
    }

    /// Chooses the file, unless it must stay or takes no space. Returns the bytes that this frees.
    std::uint64_t take(old_version& f) {
        if (f.stays || f.bytes == 0) return 0;
        chosen_.push_back(f.staged);
        bytes_ -= f.bytes;
        return std::exchange(f.bytes, 0);
    }

    std::vector<old_version> files_;  ///< by mtime; a chosen file has 0 bytes
    std::uint64_t bytes_max_;
    std::uint64_t bytes_ = 0;  ///< of the files that are not chosen
    std::vector<std::string_view> chosen_;
};

}  // namespace lockstep::sync
