// Edits on this node that cannot be replicated until a user does something. A barrier names them once all other edits
// are on every node.
#pragma once

#include <lockstep/mirror/status.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace lockstep {

class left_out {
public:
    /// `text` is the reason, for messages.
    void add(std::string path, barrier_failure why, std::string text) {
        paths_.emplace(std::move(path), edit{why, std::move(text)});
    }
    bool empty() const noexcept { return paths_.empty(); }
    /// Removes the paths that are not in `other`.
    void keep_common(const left_out& other) {
        std::erase_if(paths_, [&](const auto& left) { return !other.paths_.contains(left.first); });
    }
    bool is_within(const left_out& other) const {
        return std::ranges::all_of(paths_, [&](const auto& left) { return other.paths_.contains(left.first); });
    }

    /// Precondition: not empty().
    barrier_failure why() const { return paths_.begin()->second.why; }
    std::string text() const {
        named_paths named;
        for (const auto& [path, left] : paths_) named.add(path, left.text);
        return named.text();
    }

private:
    struct edit {
        barrier_failure why;
        std::string text;
    };
    std::map<std::string, edit> paths_;
};

}  // namespace lockstep
