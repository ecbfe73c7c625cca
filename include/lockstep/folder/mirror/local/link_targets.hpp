// Finds the paths that a symbolic link leads to, also through other links. The committed tree and the local tree store
// only the hash of a link's target, so this class remembers the text of recent targets. Does no I/O.
#pragma once

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/mirror/local/link_goal.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/tree/entry.hpp>

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// The paths that a link depends on: the intermediate links and the final target. An empty path means that the target
/// is unknown.
using link_way = std::vector<std::string>;

inline bool leads_to(const link_way& way, std::string_view path) {
    return std::ranges::any_of(way, [&](const std::string& goal) { return lies_in(path, goal); });
}

class link_targets {
public:
    /// `root` is the native path of the replicated directory.
    explicit link_targets(std::string root) : root_(std::move(root)) {}

    void remember(std::string_view target) {
        if (recent_.size() == recent_max) older_ = std::exchange(recent_, {});
        recent_.try_emplace(sha256(as_bytes(target)), target);
    }

    bool knows(const content_hash& hash) const { return find(hash) != nullptr; }

    /// Resolves the link at `path`. `hash` is the hash of the link's target text. `Tree` is folder::tree or local_tree.
    template <class Tree>
    link_way way(const Tree& tree, std::string path, content_hash hash) const {
        link_way found;
        std::string rest;  // still to resolve: "/b/c" while following the link `a` in the path `a/b/c`
        while (found.size() < links_max) {
            const std::string* const target = find(hash);
            if (!target) return {""};
            const auto goal = link_goal(split_path(path).parent, *target + rest, root_);
            if (!goal) break;
            const auto [link, length] = first_link(tree, *goal);
            path = found.emplace_back(goal->substr(0, length));
            if (!link) break;
            hash = link->hash;
            rest = goal->substr(length);
        }
        return found;
    }

private:
    static constexpr std::size_t recent_max = 4096;
    static constexpr std::size_t links_max = 8;  ///< most links followed in a row, since links may form a loop

    const std::string* find(const content_hash& hash) const {
        for (const auto* targets : {&recent_, &older_})
            if (const auto at = targets->find(hash); at != targets->end()) return &at->second;
        return nullptr;
    }

    /// Finds the first component of `path` that is a link. Returns its entry and the offset in `path` at which its name
    /// ends. Returns no entry and path.size() if there is no link.
    template <class Tree>
    static auto first_link(const Tree& tree, const std::string& path)
        -> std::pair<decltype(tree.find(root_entry)), std::size_t> {
        for (std::size_t end = 0; end < path.size();) {
            end = std::min(path.find('/', end + 1), path.size());
            const auto id = tree.resolve(path.substr(0, end));
            if (!id) break;
            if (const auto entry = tree.find(*id); entry->type == folder::entry_type::symlink) return {entry, end};
        }
        return {{}, path.size()};
    }

    std::string root_;
    std::map<content_hash, std::string> recent_;
    std::map<content_hash, std::string> older_;
};

}  // namespace lockstep::sync
