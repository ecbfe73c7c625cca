// Gives temporary names to committed entries whose own names this disk treats as those of other files. For example, a
// file system that ignores case cannot hold `A` beside `a`. Such an entry is complete on the disk, and its previous
// name is free for others. Does no I/O.
#pragma once

#include <lockstep/folder/tree.hpp>
#include <lockstep/sync/local_tree.hpp>
#include <lockstep/sync/staging.hpp>

#include <cstddef>
#include <iterator>
#include <map>
#include <string>
#include <utility>

namespace lockstep {

class taken_names {
public:
    static constexpr std::size_t refused_max = 8;

    /// Call when an entry could not get its committed name, because the file `taken_by` in the same directory has it.
    /// An empty `taken_by` means that the file is unknown. Call again when the temporary name is taken too: the entry
    /// gets another one. Returns false after `refused_max` temporary names.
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

    /// Ends the temporary names of entries whose committed names are free now. Calls f(entry_id) for each.
    template <class F>
    void free(const sync::local_tree& local, F f) {
        free_if([&](const item& i) { return !i.taken_by.empty() && !local.child(i.where.parent, i.taken_by); }, f);
    }
    /// Like free(), for all entries whose names are taken by unknown files. Only another attempt can show whether those
    /// names are free.
    template <class F>
    void free_unknown(F f) {
        free_if([](const item& i) { return i.taken_by.empty(); }, f);
    }

    /// The tree that this disk can hold: `next` with the temporary names. An entry that `next` does not have at its
    /// committed place stays where `next` has it.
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
        folder::placement where;  ///< the committed place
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

    /// A user may have given the usual temporary name to another file. `next` shows that only if the case is the same.
    static std::string temporary_name(const folder::tree& next, const folder::entry& wanted, std::size_t refused) {
        std::string name = std::string(refused, '.') + sync::temporary_name(wanted.where.name, wanted.id);
        while (next.child(wanted.where.parent, name)) name = "." + name;
        return name;
    }

    std::map<entry_id, item> items_;
};

}  // namespace lockstep
