// The paths that a reader with the option `only` holds: some paths with all below them, and the directories above them.
// A part is defined by names, so entries join and leave it when they move.
#pragma once

#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::folder {

class tree_part {
public:
    static constexpr std::size_t tops_max = 1024;

    /// The whole tree.
    tree_part() = default;
    /// Precondition: valid_path() holds for each of `tops`. Without any, the part is the whole tree.
    explicit tree_part(std::vector<std::string> tops) : tops_(std::move(tops)) {
        std::ranges::sort(tops_);
        tops_.erase(std::unique(tops_.begin(), tops_.end()), tops_.end());
    }

    bool is_whole() const noexcept { return tops_.empty(); }
    const std::vector<std::string>& tops() const noexcept { return tops_; }

    /// Whether the path is one of the tops, or below one.
    bool contains(std::string_view path) const {
        for (; !is_whole() && !path.empty(); path = split_last(path).first)
            if (std::binary_search(tops_.begin(), tops_.end(), path, std::less<>())) return true;
        return is_whole();
    }
    /// Whether the path is above one of the tops.
    bool leads_to_top(std::string_view path) const {
        const std::string prefix = path.empty() ? std::string() : std::string(path) + '/';
        const auto next = std::ranges::lower_bound(tops_, prefix);
        return next != tops_.end() && next->starts_with(prefix);
    }

    /// Whether the part has an entry of this type at this path. A link above a top is not followed, and is left out.
    bool shows(std::string_view path, entry_type type) const {
        return contains(path) || (type == entry_type::directory && leads_to_top(path));
    }
    /// Precondition: `e` is an entry of `whole`.
    bool shows(const tree& whole, const entry& e) const { return is_whole() || shows(*whole.path_of(e.id), e.type); }

    /// Calls f(const entry&) for each entry of the part below a directory of `whole`. Visits nothing else but the
    /// children of the directories above the tops.
    template <class F>
    void for_each_below(const tree& whole, entry_id directory, F f) const {
        for (std::vector<entry_id> unlisted{directory}; !unlisted.empty();) {
            const entry_id next = unlisted.back();
            unlisted.pop_back();
            const std::string path = *whole.path_of(next);
            const bool has_all = contains(path);
            whole.for_each_child(next, [&](const entry& e) {
                if (!has_all && !shows(join(path, e.where.name), e.type)) return;
                f(e);
                if (e.type == entry_type::directory) unlisted.push_back(e.id);
            });
        }
    }

private:
    std::vector<std::string> tops_;  ///< sorted
};

}  // namespace lockstep::folder
