#pragma once

#include <lockstep/folder/history/stored_record.hpp>

#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::history {
namespace detail {

inline const folder::entry* find_in(const std::vector<folder::entry>& by_id, entry_id id) {
    const auto at = std::ranges::lower_bound(by_id, id, {}, &folder::entry::id);
    return at != by_id.end() && at->id == id ? &*at : nullptr;
}

/// The path of `e` before a command that touched the entries `former`.
inline std::string former_path(const folder::entry& e, const std::vector<folder::entry>& former,
                               const folder::tree& now) {
    std::string path = e.where.name;
    for (entry_id id = e.where.parent; id != root_entry;) {
        const folder::entry* parent = find_in(former, id);
        if (!parent) parent = now.find(id);
        path.insert(0, parent->where.name + "/");
        id = parent->where.parent;
    }
    return path;
}

inline std::optional<placed_entry> placed_in(const folder::tree& tree, const folder::entry* e) {
    return e ? std::optional(placed_entry{*e, *tree.path_of(e->id)}) : std::nullopt;
}

/// The path of the version that won against the conflict copy `copy`. The copy lies beside it.
inline std::string winner_of(const placed_entry& copy, const folder::command& command, const folder::tree& now) {
    const folder::entry* written = command.what == folder::operation::write ? now.find(command.entry) : nullptr;
    const bool is_other = written && written->id != copy.entry.id;
    return folder::join(folder::split_last(copy.path).first, is_other ? written->where.name : command.where.name);
}

/// Takes out all entries of one side before it puts in those of the other, since a record may swap names.
inline void exchange_sides(const stored_record& r, std::optional<placed_entry> edit::* out,
                           std::optional<placed_entry> edit::* in, folder::tree& tree) {
    for (const edit& e : r.edits)
        if (const auto& side = e.*out) tree.erase(side->entry.id);
    for (const edit& e : r.edits)
        if (const auto& side = e.*in) tree.put(side->entry);
}

inline change change_of(change::kind what, const placed_entry& placed) {
    return {.what = what, .path = placed.path, .type = placed.entry.type, .size = placed.entry.size};
}

/// In a gap, one entry may have both moved and changed. A merge may change nothing but versions.
inline std::vector<change> changes_of(const edit& e) {
    if (!e.after) return {change_of(change::kind::removed, *e.before)};
    std::vector<change> changes;
    if (!e.before) {
        changes.push_back(change_of(change::kind::created, *e.after));
    } else {
        const folder::entry &old = e.before->entry, &now = e.after->entry;
        if (old.where != now.where) {
            changes.push_back(change_of(change::kind::moved, *e.after));
            changes.back().old_path = e.before->path;
        }
        if (old.hash != now.hash) changes.push_back(change_of(change::kind::changed, *e.after));
        else if (old.mode != now.mode || old.mtime_ns != now.mtime_ns || old.metadata != now.metadata)
            changes.push_back(change_of(change::kind::attributes, *e.after));
        if (now.metadata->owner && old.metadata->owner != now.metadata->owner)
            changes.back().owner = folder::owner_text(*now.metadata->owner);
    }
    if (changes.empty()) return changes;
    changes.front().conflict_of = e.conflict_of;
    changes.front().base = e.base;
    return changes;
}

inline bool concerns(const change& c, std::string_view path) {
    if (folder::is_within(c.path, path)) return true;
    if (c.what != change::kind::moved) return false;
    return folder::is_within(c.old_path, path) || folder::is_within(path, c.path) ||
           folder::is_within(path, c.old_path);
}

}  // namespace detail

LOCKSTEP_DECL std::vector<edit> edits_of(const folder::command& command, const folder::outcome& outcome,
                                         const std::vector<folder::entry>& former, const folder::tree& now) {
    std::vector<edit> edits;
    for (const entry_id id : outcome.touched) {
        edit e{.after = detail::placed_in(now, now.find(id))};
        if (const folder::entry* old = detail::find_in(former, id))
            e.before = placed_entry{*old, detail::former_path(*old, former, now)};
        if (e.after && id == outcome.entry && outcome.kind == folder::outcome_kind::conflict_copy) {
            e.conflict_of = detail::winner_of(*e.after, command, now);
            // Torn or damaged bytes are proposed without a base.
            if (command.what == folder::operation::write && command.content_base != log_index{})
                e.base = edit_base{command.entry, command.content_base};
        }
        if (e.before || e.after) edits.push_back(std::move(e));
    }
    return edits;
}

LOCKSTEP_DECL std::vector<edit> edits_between(const folder::tree& before, const folder::tree& after) {
    std::vector<edit> edits;
    diff(before, after, [&](entry_id, const folder::entry* old, const folder::entry* now) {
        edits.push_back({detail::placed_in(before, old), detail::placed_in(after, now)});
    });
    return edits;
}

LOCKSTEP_DECL void undo(const stored_record& r, folder::tree& tree) {
    detail::exchange_sides(r, &edit::after, &edit::before, tree);
}
LOCKSTEP_DECL void redo(const stored_record& r, folder::tree& tree) {
    detail::exchange_sides(r, &edit::before, &edit::after, tree);
}

LOCKSTEP_DECL record describe(const stored_record& r, std::string_view path, const std::set<entry_id>& unwritten) {
    record out{r.at.index, r.at.time_ms, r.node, r.gap_from};
    for (const bool removals : {true, false}) {  // a name is free before it is used again
        for (const edit& e : r.edits) {
            if (e.after.has_value() == removals) continue;
            for (change& c : detail::changes_of(e)) {
                c.on_disk = !unwritten.contains((e.after ? e.after : e.before)->entry.id);
                if (detail::concerns(c, path)) out.changes.push_back(std::move(c));
            }
        }
    }
    return out;
}

}  // namespace lockstep::history
