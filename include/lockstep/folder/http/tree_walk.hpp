// Visits the entries at or below one path of a tree, a few at a time.
#pragma once

#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// A directory comes before its entries, and those in order of name. The top of the tree has no entry, and is left out.
class tree_walk {
public:
    /// Precondition: `top` is the entry at `path`. Visits at most `depth` levels below it.
    tree_walk(folder::tree whole, entry_id top, std::string path, std::uint64_t depth)
        : tree_(std::move(whole)), path_(std::move(path)), depth_(depth) {
        if (top == root_entry) enter(top);
        else first_ = tree_.find(top);
    }

    /// Returns null at the end.
    const folder::entry* next() {
        const folder::entry* found = std::exchange(first_, nullptr);
        while (!found && !open_.empty()) {
            level& deepest = open_.back();
            if (deepest.visited == deepest.children.size()) {
                open_.pop_back();
                continue;
            }
            found = tree_.find(deepest.children[deepest.visited++]);
            path_ = folder::join(deepest.path, found->where.name);
        }
        if (found && found->type == folder::entry_type::directory) enter(found->id);
        return found;
    }

    /// Of the entry that next() has returned.
    const std::string& path() const { return path_; }
    const folder::tree& tree() const { return tree_; }

private:
    struct level {
        std::string path;
        std::vector<entry_id> children;
        std::size_t visited = 0;
    };

    void enter(entry_id directory) {
        if (open_.size() < depth_) open_.push_back({path_, tree_.children(directory)});
    }

    folder::tree tree_;
    std::string path_;
    std::uint64_t depth_;
    const folder::entry* first_ = nullptr;
    std::vector<level> open_;
};

}  // namespace lockstep::detail
