// Remembers the names of paths before another node moved a directory above them. So `/app/local.conf` still keeps its
// file on this node after `app` was renamed. Does no I/O.
//
// A directory is remembered from the commit of its move until it has been scanned at its new place. After that, only
// the paths are remembered that this scan has found to be ignored.
#pragma once

#include <lockstep/folder/mirror/local/ignore_view.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::sync {

struct renamed_paths {
    /// Once this many paths are withheld, moved directories stay remembered instead.
    static constexpr std::size_t withheld_max = 10'000;
    static constexpr std::size_t former_paths_max = 64;  ///< of one directory

    /// All that `path` was called, and `path` itself.
    std::set<std::string> names_of(std::string_view path, const local_tree& local) const {
        std::set<std::string> names{with_users_names(path)};
        for (entry_id id = root_entry; !moving.empty() && !path.empty();) {
            const auto [name, below] = folder::split_first(path);
            const auto child = local.child(id, name);
            if (!child) break;
            id = *child;
            path = below;
            if (const auto moved = moving.find(id); moved != moving.end())
                for (const std::string& former : moved->second)
                    names.insert(with_users_names(folder::join(former, path)));
        }
        for (const std::string& name : std::set(names))
            for (std::string_view top = name; !top.empty(); top = folder::split_last(top).first)
                if (const auto known = withheld.find(top); known != withheld.end())
                    names.insert(known->second + name.substr(top.size()));
        return names;
    }

    /// Call before the move of a directory is written to this disk.
    void add_move(entry_id directory, const local_tree& local) {
        const auto path = local.path_of(directory);
        if (!path) return;
        for (const std::string& name : names_of(*path, local))
            if (moving[directory].size() < former_paths_max) moving[directory].insert(name);
    }

    bool empty() const noexcept { return moving.empty() && withheld.empty(); }
    bool is_full() const noexcept { return withheld.size() >= withheld_max; }

    std::map<entry_id, std::set<std::string>> moving;          ///< directories, with their former paths
    std::map<std::string, std::string, std::less<>> withheld;  ///< paths, each with the former one that a rule matches
};

}  // namespace lockstep::sync
