// Edits on this node that cannot be replicated until a user acts, such as edits of unreadable files. A barrier waits
// for all other edits, and then fails with a list of these paths.
#pragma once

#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

class left_out {
public:
    /// `text` is the reason, for messages. `stamp` changes with each edit of the path; 0: unknown.
    void add(std::string path, barrier_failure why, std::string text, std::int64_t stamp = 0) {
        edit left{why, std::move(text), stamp, path};
        paths_.emplace(std::move(path), std::move(left));
    }
    /// Adds an old version of the file `original`, which lies at `path` in staging.
    void add_displaced(std::string path, std::string original, std::string text) {
        paths_.emplace(std::move(path), edit{barrier_failure::unreadable, std::move(text), 0, std::move(original)});
    }
    bool empty() const noexcept { return paths_.empty(); }
    /// Removes the paths that are not in `other`.
    void keep_common(const left_out& other) {
        std::erase_if(paths_, [&](const auto& left) { return !other.paths_.contains(left.first); });
    }
    bool is_within(const left_out& other) const {
        return std::ranges::all_of(paths_, [&](const auto& left) { return other.paths_.contains(left.first); });
    }

    /// The edits at, above or below `path`. Unusable ignore rules concern every path.
    left_out about(const std::string& path) && {
        std::erase_if(paths_, [&](const auto& left) {
            return left.second.why != barrier_failure::ignore_error && !folder::overlaps(left.second.edited, path);
        });
        return std::move(*this);
    }
    /// The paths that the cluster has, and this disk lacks.
    left_out missing_paths() const {
        left_out missing;
        for (const auto& [path, left] : paths_)
            if (left.why == barrier_failure::disk_absent || left.why == barrier_failure::removal_held)
                missing.paths_.emplace(path, left);
        return missing;
    }
    /// All paths but those that are known to be as they were in `earlier`.
    left_out changed_since(const left_out& earlier) const {
        left_out changed;
        for (const auto& [path, left] : paths_)
            if (left.stamp == 0 || !earlier.paths_.contains(path) || earlier.paths_.at(path).stamp != left.stamp)
                changed.paths_.emplace(path, left);
        return changed;
    }

    /// The reason for the first path. Precondition: not empty().
    barrier_failure why() const { return paths_.begin()->second.why; }
    /// The first path that this node cannot read, if any.
    std::optional<std::string> first_unreadable() const {
        for (const auto& [path, left] : paths_)
            if (left.why == barrier_failure::unreadable) return path;
        return std::nullopt;
    }
    std::string text() const {
        named_paths named;
        for (const auto& [path, left] : paths_) named.add(path, left.text);
        return named.text();
    }

private:
    struct edit {
        barrier_failure why;
        std::string text;
        std::int64_t stamp;
        std::string edited;  ///< the user's path
    };
    std::map<std::string, edit> paths_;
};

}  // namespace lockstep
