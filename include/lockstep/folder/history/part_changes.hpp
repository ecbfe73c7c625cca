// Turns the changes of the whole tree into those that a reader with a part of it makes in its directory. Pure.
#pragma once

#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/tree/tree_part.hpp>

#include <utility>
#include <vector>

namespace lockstep::history {

/// A move across the border becomes a creation or a removal, which stands for all below it. Records without a change
/// in the part are dropped, except gaps.
inline void keep_changes_in(const folder::tree_part& part, std::vector<record>& records) {
    if (part.is_whole()) return;
    for (record& r : records) {
        for (change& c : std::exchange(r.changes, {})) {
            const bool is_move = c.what == change::kind::moved;
            const bool is_inside = part.shows(c.path, c.type);
            const bool was_inside = is_move ? part.shows(c.old_path, c.type) : is_inside;
            if (is_inside != was_inside) {
                c.what = is_inside ? change::kind::created : change::kind::removed;
                if (was_inside) c.path = c.old_path;
                c.old_path.clear();
            }
            if (is_inside || was_inside) r.changes.push_back(std::move(c));
        }
    }
    std::erase_if(records, [](const record& r) { return !r.gap_from && r.changes.empty(); });
}

}  // namespace lockstep::history
