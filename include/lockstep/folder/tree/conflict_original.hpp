// Finds the original of a conflict copy among its siblings.
#pragma once

#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <string>

namespace lockstep::folder {

/// The name from which conflict_name() has made that of `copy`. A hidden copy whose original is gone keeps its dot.
inline std::string original_name(const tree& t, const entry& copy, conflict_mark mark) {
    const std::string& name = copy.where.name;
    const std::size_t begin = name.rfind(".conflict-n"), end = std::min(name.find('.', begin + 1), name.size());
    std::string original = name.substr(0, begin) + name.substr(end);
    const bool may_be_hidden = original.starts_with('.');
    const bool has_counter = std::ranges::count(name.substr(begin, end - begin), '-') > 2;
    const auto exists = [&](const std::string& sibling) { return t.child(copy.where.parent, sibling).has_value(); };
    if (may_be_hidden && exists(original.substr(1)) && (has_counter || !exists(original))) original.erase(0, 1);
    // A long name was cut to make room for the mark, at most three bytes more than needed.
    if (name.size() + 3 >= name_bytes_max)
        t.for_each_child(copy.where.parent, [&](const entry& other) {
            if (other.id != copy.id && conflict_name(other.where.name, mark.node, mark.index, 0, may_be_hidden) == name)
                original = other.where.name;
        });
    return original;
}

/// Empty unless a conflict has given the entry its present name.
inline std::string original_name(const tree& t, entry_id id) {
    const entry* const copy = t.find(id);
    const auto mark = copy ? conflict_mark_of(copy->where.name) : std::nullopt;
    return mark && mark->index == copy->placement_version ? original_name(t, *copy, *mark) : std::string();
}

}  // namespace lockstep::folder
