// Gives a committed file or directory a temporary name on this disk if its name collides with another one. For example,
// a file system that ignores case cannot hold `A` beside `a`. With a temporary name, the content can still be written,
// and a renamed file frees its old name. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstddef>
#include <iterator>
#include <map>
#include <string>
#include <utility>

namespace lockstep {

class taken_names {
public:
    static constexpr std::size_t refused_max = 8;

    /// Call when the name of `wanted` collides with the file `taken_by` in the same directory (empty if unknown). If
    /// the temporary name collides too, call again to choose a new one. Returns false after `refused_max` temporary
    /// names.
    bool add(const folder::entry& wanted, std::string taken_by) {
        const auto at = items_.find(wanted.id);
        if (at != items_.end() && at->second.where == wanted.where) {
            if (at->second.refused + 1 == refused_max) return false;
            ++at->second.refused;
            return true;
        }
        items_.insert_or_assign(wanted.id, item{wanted.where, std::move(taken_by)});
        return true;
    }
    bool contains(entry_id id) const { return items_.contains(id); }
    bool empty() const noexcept { return items_.empty(); }
    std::size_t size() const noexcept { return items_.size(); }

    /// Drops the temporary name of each entry whose colliding file is gone, and calls f(entry_id) for it.
    template <class F>
    void free(const sync::local_tree& local, F f) {
        free_if([&](const item& i) { return !i.taken_by.empty() && !local.child(i.where.parent, i.taken_by); }, f);
    }
    /// Drops the temporary name of each entry that collided with an unknown file, and calls f(entry_id) for it. Only
    /// another attempt to use the committed name can show whether that file is gone.
    template <class F>
    void free_unknown(F f) {
        free_if([](const item& i) { return i.taken_by.empty(); }, f);
    }

    /// Returns `next`, the tree to be written to this disk, with colliding names replaced by temporary ones. An entry
    /// whose move is delayed still has its old name in `next`, and is not renamed.
    folder::tree next_tree(folder::tree next, const folder::tree& committed) {
        for (auto at = items_.begin(); at != items_.end();) {
            const folder::entry* const wanted = committed.find(at->first);
            const bool is_over = !wanted || wanted->where != at->second.where;
            const folder::entry* const planned = is_over ? nullptr : next.find(at->first);
            if (planned && planned->where == wanted->where) {
                folder::entry renamed = *planned;
                renamed.where.name = temporary_name(next, *wanted, at->second.refused);
                next.put(renamed);
            }
            at = is_over ? items_.erase(at) : std::next(at);
        }
        return next;
    }

    /// Calls f(entry_id) for each entry with a temporary name.
    template <class F>
    void for_each(F f) const {
        for (const auto& [id, taken] : items_) f(id);
    }

private:
    struct item {
        folder::placement where;  ///< the committed parent and name
        std::string taken_by;
        std::size_t refused = 0;  ///< number of temporary names that were taken, too
    };

    template <class Free, class F>
    void free_if(Free is_free, F f) {
        for (auto at = items_.begin(); at != items_.end();) {
            const bool ends = is_free(at->second);
            if (ends) f(at->first);
            at = ends ? items_.erase(at) : std::next(at);
        }
    }

    /// A user's file may already have the usual temporary name, so prepend dots until the name is free in `next`. That
    /// lookup misses names that differ only in case, so also prepend a dot for each attempt that the disk refused.
    static std::string temporary_name(const folder::tree& next, const folder::entry& wanted, std::size_t refused) {
        std::string name = std::string(refused, '.') + sync::temporary_name(wanted.where.name, wanted.id);
        while (next.child(wanted.where.parent, name)) name = "." + name;
        return name;
    }

    std::map<entry_id, item> items_;
};

}  // namespace lockstep
