// Derives the tree of a part from the whole tree, and keeps it up to date. Its entries have the ids and versions of the
// whole tree. So to the code that reads it, a move across the border is an ordinary creation or removal. Pure.
#pragma once

#include <lockstep/folder/tree/tree.hpp>
#include <lockstep/folder/tree/tree_part.hpp>

#include <set>
#include <vector>

namespace lockstep::folder {

namespace detail {
inline void copy_purges(const tree& whole, tree& view) {
    for (const purge& p : whole.purges())
        if (view.purges().empty() || view.purges().back().index < p.index) view.add_purge(p);
}
}  // namespace detail

/// The entries of the part, and the purges. Linear in the size of the part; O(1) if that is the whole tree.
inline tree part_of(const tree_part& part, const tree& whole) {
    if (part.is_whole()) return whole;
    tree view;
    part.for_each_below(whole, root_entry, [&](const entry& e) { view.put(e); });
    detail::copy_purges(whole, view);
    return view;
}

/// Call after a command has changed the entries `touched` of `whole`. Makes `view` equal to part_of(part, whole) again.
/// Returns the entries of the view that were created, changed or removed, in order of id. `former` gets those that it
/// had before, as they were then. Only a directory that crosses the border costs time for the entries below it.
inline std::vector<entry_id> update_view(tree& view, const tree_part& part, const tree& whole,
                                         const std::vector<entry_id>& touched, std::vector<entry>& former) {
    std::set<entry_id> candidates(touched.begin(), touched.end());
    const auto add = [&](const entry& e) { candidates.insert(e.id); };
    for (const entry_id id : touched) {
        const auto before = view.path_of(id), now = whole.path_of(id);
        if (before == now || (before && now && part.contains(*before) && part.contains(*now))) continue;
        if (view.is_directory(id)) part.for_each_below(view, id, add);
        if (whole.is_directory(id) && part.shows(*now, entry_type::directory)) part.for_each_below(whole, id, add);
    }

    former.clear();
    std::vector<entry_id> changed;
    std::vector<const entry*> arriving;
    for (const entry_id id : candidates) {
        const entry* const old = view.find(id);
        const entry* now = whole.find(id);
        if (now && !part.shows(whole, *now)) now = nullptr;
        if (old && now ? *old == *now : old == now) continue;
        changed.push_back(id);
        if (old) former.push_back(*old);
        if (now) arriving.push_back(now);
    }
    for (const entry& e : former) view.erase(e.id);  // first, since another entry may take the name
    for (const entry* const e : arriving) view.put(*e);
    detail::copy_purges(whole, view);
    return changed;
}

}  // namespace lockstep::folder
