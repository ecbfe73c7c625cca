// Paths that each barrier must scan, because no event reports their changes. These are unreadable files, which may
// become readable, and files that need a watch of their own but got none, such as hard links (local/own_watch.hpp).
// Scanning such a path costs one system call, or two if the file cannot be opened. Does no I/O.
#pragma once

#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/barrier/left_out.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep {

class barrier_scans {
public:
    /// Call with the result of a scan of `targets`. Adds watches for files that need one, and returns their paths. The
    /// caller must scan these paths once more, since the files may have changed before the watches began.
    template <class Watcher, class Directory>
    std::vector<std::string> scanned(Watcher& watcher, const std::vector<sync::scan_target>& targets,
                                     const sync::scan_result<Directory>& result) {
        if (!unreadable_.empty() || !unwatched_.empty()) forget(targets, result);
        for (const auto& found : result.findings) add_if_unreadable(found);
        std::vector<std::string> again;
        for (const auto& file : result.files) {
            file_watch got = file_watch::refused;
            if constexpr (file_watcher<Watcher, Directory>)
                got = watcher.add_file(file.path, *file.parent, file.name, file.inode);
            if (got == file_watch::added) again.push_back(file.path);
            if (got != file_watch::refused) unwatched_.erase(file.path);
            // A polling watcher scans everything anyway.
            else if (!watcher.counters().polling) unwatched_.insert(file.path);
        }
        return again;
    }

    void add_if_unreadable(const sync::finding& found) {
        if (found.what == sync::finding::kind::unreadable && !is_lost_and_found(found))
            unreadable_[found.path] = {stamp_of(found.disk), sync::is_too_large(found.disk.size)};
    }

    /// The paths that a new barrier must scan.
    std::vector<sync::scan_target> targets() const {
        std::vector<sync::scan_target> all;
        for (const auto& [path, file] : unreadable_)
            all.push_back({.path = path, .inside = path.empty(), .deep = true});
        for (const auto& path : unwatched_) all.push_back({.path = path, .by_other_name = true});
        return all;
    }

    std::size_t unreadable_count() const noexcept { return unreadable_.size(); }
    left_out unreadable() const {
        left_out edits;
        for (const auto& [path, file] : unreadable_) {
            if (file.is_too_large)
                edits.add(path, barrier_failure::too_large, explain(sync::skip_reason::too_large), file.stamp);
            else edits.add(path, barrier_failure::unreadable, "this node cannot read it", file.stamp);
        }
        return edits;
    }

private:
    struct unread_file {
        std::int64_t stamp = 0;
        bool is_too_large = false;
    };

    /// Only the superuser can read lost+found. It contains no users' edits, so it must not make barriers fail.
    static bool is_lost_and_found(const sync::finding& found) {
        return found.disk.type == file_type::directory && folder::split_last(found.path).second == "lost+found";
    }

    /// See left_out::add(). A directory's time hides edits below it, and whole seconds hide quick edits.
    static std::int64_t stamp_of(const file_status& disk) {
        return disk.type != file_type::directory && disk.ctime_ns % 1'000'000'000 != 0 ? disk.ctime_ns : 0;
    }

    /// Forgets the paths that were scanned. scanned() adds back those that are still unreadable or unwatched.
    template <class Directory>
    void forget(const std::vector<sync::scan_target>& targets, const sync::scan_result<Directory>& result) {
        std::set<std::string> not_yet;
        for (const auto& target : result.rest) not_yet.insert(target.path);
        for (const auto& target : targets) {
            if ((target.inside && !target.path.empty()) || not_yet.contains(target.path)) continue;
            unreadable_.erase(target.path);
            unwatched_.erase(target.path);
        }
    }

    std::map<std::string, unread_file> unreadable_;
    std::set<std::string> unwatched_;
};

}  // namespace lockstep
