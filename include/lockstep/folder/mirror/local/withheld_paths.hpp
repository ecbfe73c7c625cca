// The paths that stay on this node although no rule matches them, because an edit from elsewhere has ended their match.
// Such an edit replaces `.lockstepignore`, or moves a directory away from a rule like `/app/local.conf`. Does no I/O.
//
// Each such cause is remembered before it is written to this disk, and withholds all that was ignored without it. Scans
// list the paths that they meet. Once they have seen the whole directory, the list takes the place of the cause, so
// that new files are sent again. A listed path outlasts its file, which editors remove for a moment.
//
// All paths in here have the names of with_users_names().
#pragma once

#include <lockstep/folder/mirror/local/ended_rules.hpp>
#include <lockstep/folder/mirror/local/left_over_names.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sync {

struct withheld_paths {
    using path_set = std::set<std::string, std::less<>>;

    /// If more paths are withheld, their causes stay remembered instead.
    static constexpr std::size_t listed_max = 100'000;
    static constexpr std::size_t former_paths_max = 64;  ///< of one directory

    /// Whether `path` is withheld, not counting moves.
    bool covers(std::string_view path, bool is_directory) const {
        if (is_released(path)) return false;
        if (is_at_or_above(listed, path)) return true;
        return std::ranges::any_of(ended.all(), [&](const ended_rules::version& rules) {
            return rules.has_lost(path, is_directory) &&
                   (rules.at != ended_rules::stage::listed || is_named_after_listed(path));
        });
    }
    bool is_released(std::string_view path) const { return is_at_or_above(released, path); }

    /// What `path` was called before the remembered moves of the directories above it.
    std::set<std::string> former_names(std::string_view path, const local_tree& local) const {
        std::set<std::string> names;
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
        return names;
    }

    /// Call before an edit from elsewhere replaces these rules on this disk.
    void add_cause(const shared_rules& rules) {
        ended.add({.before = rules});
        released.clear();
    }
    /// Call before the move of a directory is written to this disk.
    void add_cause(entry_id directory, const local_tree& local) {
        const auto path = local.path_of(directory);
        if (!path) return;
        std::set<std::string> names = former_names(*path, local);
        names.insert(with_users_names(*path));
        for (const std::string& name : names)
            if (moving[directory].size() < former_paths_max) moving[directory].insert(name);
        released.clear();
    }

    /// The listed paths at and below the directory `from`, as they are called once it has moved to `to`.
    std::vector<std::string> moved(const std::string& from, const std::string& to) const {
        std::vector<std::string> paths;
        for (auto at = listed.lower_bound(from); at != listed.end() && at->starts_with(from); ++at)
            if (folder::is_within(*at, from)) paths.push_back(to + at->substr(from.size()));
        return paths;
    }

    /// Withholds nothing at or below `top` any more, until the next cause.
    void release(const std::string& top) {
        const auto is_below = [&](const std::string& path) { return folder::is_within(path, top); };
        std::erase_if(listed, is_below);
        std::erase_if(released, is_below);
        released.insert(top);
    }

    /// Call once scans have listed all paths of all causes.
    void forget_causes() {
        ended.advance(ended_rules::stage::unlisted, ended_rules::stage::listed);
        if (listed.empty()) ended = {};
        std::erase_if(released, [this](const std::string& path) { return !is_at_or_above(listed, path); });
    }

    /// Whether some path may be withheld even if no rules are in force.
    bool outlasts_rules() const noexcept { return !listed.empty() || !ended.all().empty(); }

    ended_rules ended;
    std::map<entry_id, std::set<std::string>> moving;  ///< directories, with their former paths
    path_set listed;                                   ///< each with all below it
    path_set released;  ///< exceptions that a user has made from a cause, or from a listed directory

private:
    static bool is_at_or_above(const path_set& tops, std::string_view path) {
        if (tops.empty()) return false;
        while (!path.empty() && !tops.contains(path)) path = folder::split_last(path).first;
        return tops.contains(path);
    }

    /// Whether the last name is that of a listed file beside it, with the additions that editors make for their copies:
    /// `.env~`, `#.env#`, `.settings.py.swp`.
    bool is_named_after_listed(std::string_view path) const {
        const auto [directory, name] = folder::split_last(path);
        constexpr std::string_view marks = ".#~$_-";
        constexpr std::size_t prefix_max = 2;
        for (std::size_t begin = 0; begin <= std::min(name.find_first_not_of(marks), prefix_max); ++begin)
            for (std::size_t end = begin + 1; end <= name.size(); ++end) {
                const bool ends_word = end == name.size() || marks.contains(name[end]);
                if (ends_word && listed.contains(folder::join(directory, name.substr(begin, end - begin)))) return true;
            }
        return false;
    }
};

}  // namespace lockstep::sync
