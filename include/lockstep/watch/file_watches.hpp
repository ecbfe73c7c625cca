// Maps watches on individual files to their paths. Such a watch is in addition to the directory's, and reports only one
// event. This class only keeps the list: the watcher creates and removes the watches.
#pragma once

#include <lockstep/concepts/kernel_events.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

class file_watches {
public:
    /// The most files that are watched at a time. The kernel limits the number of watches per user, and
    /// directories need them too.
    static constexpr std::size_t files_max = 8192;

    bool is_full() const noexcept { return by_watch_.size() >= files_max; }
    bool empty() const noexcept { return by_watch_.empty(); }
    bool knows(const std::string& path, std::uint64_t inode) const {
        const auto at = by_path_.find(path);
        return at != by_path_.end() && at->second.inode == inode;
    }

    /// Adds `path` to the paths of this watch. `inode` is the inode of the watched file.
    void put(watch_id watch, const std::string& path, std::uint64_t inode) {
        const auto [at, fresh] = by_path_.try_emplace(path, known{watch, inode});
        if (!fresh && at->second.watch != watch) by_watch_[at->second.watch].erase(path);
        at->second = {watch, inode};
        by_watch_[watch].insert(path);
    }

    /// Removes a one-shot file watch that has fired, and returns its paths. Empty for any other watch.
    std::set<std::string> take(watch_id watch) {
        auto node = by_watch_.extract(watch);
        if (node.empty()) return {};
        for (const auto& path : node.mapped()) by_path_.erase(path);
        return std::move(node.mapped());
    }

    std::vector<watch_id> watches() const {
        std::vector<watch_id> all;
        for (const auto& [watch, paths] : by_watch_) all.push_back(watch);
        return all;
    }
    /// Removes all watches and returns their paths.
    std::vector<std::string> take_all() {
        std::vector<std::string> all;
        for (const auto& [path, file] : std::exchange(by_path_, {})) all.push_back(path);
        by_watch_.clear();
        return all;
    }

private:
    struct known {
        watch_id watch;
        std::uint64_t inode;
    };
    std::map<std::string, known> by_path_;
    std::map<watch_id, std::set<std::string>> by_watch_;
};

}  // namespace lockstep
