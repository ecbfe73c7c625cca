// A "late edit" is one that a node has made in a closed directory, and that reaches the log after another node has opened
// that directory, or moved the file out of it. Neither user has meant to publish it, so it must stay private. Pure.
#pragma once

#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/move_order.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstdint>
#include <string>

namespace lockstep::folder::detail {

inline bool is_closed(const parent_mode& step) { return (step.mode & 0011) != 0011; }

/// The mode with which a file admits nobody whom the directories `way` keep out.
inline std::uint32_t mode_within(const parent_modes& way, const entry& file) {
    std::uint32_t mode = file.mode;
    for (const parent_mode& step : way) {
        if (!is_closed(step)) continue;
        const auto &owner = step.metadata->owner, &files_owner = file.metadata->owner;
        const bool has_other_group = owner && files_owner && owner->group != files_owner->group;
        const bool admits_group =
            (step.mode & 0010) != 0 && !has_other_group && !has_acl(step.metadata) && !has_acl(file.metadata);
        mode &= admits_group ? 0770u : 0700u;
    }
    return mode;
}

/// The search bits of the group and of others that some directory of `way` lacks.
inline std::uint32_t barred_by(const parent_modes& way) {
    std::uint32_t barred = 0;
    for (const parent_mode& step : way) barred |= ~std::uint32_t{step.mode} & 0011u;
    return barred;
}

/// A set_attributes cannot have parent modes, so its unused size tells the leader whom they keep out.
inline void mark_closed_way(command& chmod, const parent_modes& way) { chmod.size = barred_by(way); }

/// The mode bits of the people who could not reach the entry of a chmod on its author's disk.
inline std::uint32_t unreached_bits(const command& c) {
    const bool is_chmod = c.what == operation::set_attributes && c.sets_mode;
    return is_chmod ? static_cast<std::uint32_t>(c.size & 0011u) * 7u : 0u;
}

/// Counts the files and links below a directory of a local or committed tree.
template <class Tree>
std::int64_t files_below(const Tree& known, entry_id directory) {
    std::int64_t count = 0;
    for (const entry_id id : known.children(directory))
        count += known.find(id)->type == entry_type::directory ? files_below(known, id) : 1;
    return count;
}

/// A node sends a quick `rm -r d; mkdir d` as a chmod of `d`, though its user has opened no other files than the
/// `own_files` in the new directory. The unused mtime tells the leader their number, plus one.
inline void mark_made_anew(command& chmod, std::int64_t own_files) { chmod.mtime_ns = own_files + 1; }

inline bool is_made_anew(const command& c) {
    return c.what == operation::set_attributes && c.type == entry_type::directory && c.sets_mode && c.mtime_ns > 0;
}

/// Whether the command makes a directory at a name from which its author has moved a closed one, or removed any. If the
/// cluster has refused that, the two are merged.
inline bool succeeds_closed_directory(const command& c) {
    return c.what == operation::create && c.type == entry_type::directory && c.placement_base != version{};
}

/// Whether the command puts a content, moves an entry or gives rights where its author keeps somebody from reaching it,
/// or may be merged with such a place.
inline bool is_in_closed_place(const command& c) {
    if (succeeds_closed_directory(c) || is_made_anew(c) || (c.mode & unreached_bits(c)) != 0) return true;
    const bool has_content = has_place(c.what) && c.type == entry_type::file && c.size != 0;
    return (has_content || c.what == operation::move) && std::ranges::any_of(c.parent_modes, is_closed);
}

/// Whether more people can reach `placed` in `after` than at the place that the command's author saw. A new owner
/// takes over a path with all that arrives there, so owners count only if the entry lands in another directory.
inline bool is_more_open(const command& c, const entry& placed, const tree& after) {
    const std::string path = *after.path_of(placed.id);
    parent_modes way = modes_above(after, placed.where.parent, path);
    // A file keeps people out by its read bits, as a directory does by its search bits.
    if (c.what != operation::move) way.emplace_back((placed.mode & 0044) >> 2);
    const bool is_elsewhere = split_last(path).first != split_last(c.path).first;
    return std::ranges::any_of(c.parent_modes, [&](const parent_mode& seen) {
        const auto is_as_closed = [&](const parent_mode& step) {
            const bool changes_hands = is_elsewhere && (step.metadata->differences(*seen.metadata) & owner_part) != 0;
            return (step.mode & ~seen.mode & 0011) == 0 && !changes_hands;
        };
        return is_closed(seen) && std::ranges::none_of(way, is_as_closed);
    });
}

/// Narrows the command's mode so that it lets nobody into `old`. Returns whether it has. A directory keeps its whole
/// mode, which a user gave it, unless that lets in somebody whom the command shuts out.
inline bool keep_closed(command& c, const entry& old) {
    const auto admits_more = [](std::uint32_t a, std::uint32_t b) {
        return (wider_for_others(a, b) & ((a & 0022u) != 0 ? 01077u : 0077u)) != 0;  // the sticky bit limits writers
    };
    if (!admits_more(c.mode, old.mode)) return false;
    const std::uint32_t gained_bits = wider_for_others(c.mode, old.mode);
    const bool shuts_out = admits_more(old.mode, c.mode);
    c.mode = shuts_out || old.type != entry_type::directory ? c.mode ^ gained_bits : old.mode;
    return true;
}

/// Narrows the mode of a new directory that would open the one whose name it was to take. Returns whether it has.
inline bool keep_predecessor_closed(command& c, const outcome& out, const tree& before, const tree& after) {
    const entry* const old = out.kind == outcome_kind::merged ? before.find(out.entry) : nullptr;
    if (!old || old->placement_version != c.placement_base) return false;
    return after.find(out.entry)->mode != old->mode && keep_closed(c, *old);
}

/// Whether the chmod lets in people who can reach `old` in the cluster, but could not on its author's disk, or is meant
/// for a new directory that lacks some files of `old`.
inline bool is_late_chmod(const command& c, const entry& old, const tree& before) {
    if (is_made_anew(c) && files_below(before, old.id) >= c.mtime_ns) return true;
    const std::uint32_t still_barred = barred_by(modes_above(before, old.where.parent, *before.path_of(old.id))) * 7u;
    const std::uint32_t telling_bits = old.type == entry_type::directory ? 0077u : 0066u;
    return (c.mode & ~old.mode & telling_bits & unreached_bits(c) & ~still_barred) != 0;
}

/// If `c` is a late edit, changes it so that it publishes nothing, and returns true. A file or a chmod gets a
/// narrower mode, and a move gets a base for which it is refused. `c` has turned `before` into `after`, with the
/// outcome `out`. Precondition: is_in_closed_place(c).
inline bool keep_private(command& c, const outcome& out, const tree& before, const tree& after) {
    if (succeeds_closed_directory(c)) return keep_predecessor_closed(c, out, before, after);
    if (out.kind != outcome_kind::applied && out.kind != outcome_kind::conflict_copy) return false;
    const entry* const old = before.find(out.entry);
    if (c.what == operation::set_attributes) return old && is_late_chmod(c, *old, before) && keep_closed(c, *old);
    const entry& placed = *after.find(out.entry);
    if (!is_more_open(c, placed, after)) return false;
    if (c.what == operation::move) {
        if (!access_by_move(before, old->where.parent, after, placed.where.parent).lets_in) return false;
        c.placement_base = {};
        return true;
    }
    const std::uint32_t mode = mode_within(c.parent_modes, placed);
    if (mode == placed.mode || (old && old->hash == placed.hash)) return false;
    c.mode = mode;
    c.sets_mode = true;
    return true;
}

}  // namespace lockstep::folder::detail
