// Follows a path back through the records: which names did its files have before they, or their directories, were
// moved? Pure.
#pragma once

#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::history {

/// The path itself counts at all times. A former name counts from the creation of what was moved, up to the move.
class path_names {
public:
    /// With this many former names at one time, further moves are not followed.
    static constexpr std::size_t former_max = 1024;

    explicit path_names(std::string path) : path_(std::move(path)) {}

    /// Call with each record, newest first. The other functions then speak of the time before it.
    void go_before(const record& r) {
        name_map earlier;
        for (const change& c : r.changes)
            if (!c.old_path.empty()) add_names_before(c, earlier);
        for (const change& c : r.changes) {
            if (c.what == change::kind::created) end_names_begun_by(c.path);
            if (!c.old_path.empty())
                std::erase_if(former_, [&](const auto& name) { return folder::is_within(name.first, c.path); });
        }
        while (!earlier.empty() && former_.size() < former_max) former_.insert(earlier.extract(earlier.begin()));
    }

    /// What `past` is called now, if that is at or below the path.
    std::optional<std::string> present_path(std::string_view past) const {
        for (std::string_view top = past; !top.empty(); top = folder::split_last(top).first)
            if (const auto name = former_.find(top); name != former_.end())
                return name->second.present + std::string(past.substr(top.size()));
        return folder::is_within(past, path_) ? std::optional(std::string(past)) : std::nullopt;
    }

    /// The other names of the path itself.
    std::vector<std::string> former_paths() const {
        std::vector<std::string> paths;
        for (const auto& [past, name] : former_)
            if (name.present == path_) paths.push_back(past);
        return paths;
    }

    /// Whether the change is about a file at or below one of the names, or makes a conflict copy of one.
    bool covers(const change& c) const {
        const auto is_named = [this](const std::string& past) { return !past.empty() && present_path(past); };
        return is_named(c.path) || is_named(c.old_path) || is_named(c.conflict_of);
    }
    /// Like covers(), but also true for the move of a directory above.
    bool concerns(const change& c) const {
        const auto is_moved = [&](const std::string& name) {
            return folder::is_within(name, c.path) || folder::is_within(name, c.old_path);
        };
        if (covers(c)) return true;
        return !c.old_path.empty() &&
               (is_moved(path_) || std::ranges::any_of(former_, is_moved, &name_map::value_type::first));
    }

private:
    struct former_name {
        std::string present;
        std::size_t bytes_below = SIZE_MAX;  ///< how much of the name lies below the deepest entry that was moved
    };
    using name_map = std::map<std::string, former_name, std::less<>>;

    void end_names_begun_by(const std::string& created) {
        for (auto at = former_.lower_bound(created); at != former_.end() && at->first.starts_with(created);)
            at = at->first.size() == created.size() + at->second.bytes_below ? former_.erase(at) : std::next(at);
    }

    void add_names_before(const change& move, name_map& earlier) const {
        const auto follow = [&](const std::string& past, const former_name& name) {
            if (!folder::is_within(past, move.path)) return;
            const std::string below = past.substr(move.path.size());
            earlier.emplace(move.old_path + below, former_name{name.present, std::min(name.bytes_below, below.size())});
        };
        for (const auto& [past, name] : former_) follow(past, name);
        follow(path_, {path_});
        // Single files that are moved below the path may be very many, and no removed file moves with them.
        if (move.type != folder::entry_type::directory) return;
        if (const auto present = present_path(move.path)) follow(move.path, {*present});
    }

    std::string path_;
    name_map former_;
};

}  // namespace lockstep::history
