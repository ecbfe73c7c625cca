// Orders a move to another directory and a change of the same entry's rights, when a node finds both at once. The state
// in between must not show the entry to somebody who could reach it neither before nor afterwards. Pure.
#pragma once

#include <lockstep/folder/tree/local_entry.hpp>

#include <algorithm>
#include <set>

namespace lockstep::folder::detail {

/// The bits by which the mode `a` allows more than `b` to anybody but the owner, who can change the mode anyway.
constexpr std::uint32_t wider_for_others(std::uint32_t a, std::uint32_t b) noexcept {
    return wider_bits(a, b) & ~0700u;
}

/// The directories from `parent` upwards that shut somebody out.
template <class Tree>
std::set<entry_id> closed_directories(const Tree& tree, entry_id parent) {
    std::set<entry_id> closed;
    for (auto above = tree.find(parent); above; above = tree.find(above->where.parent)) {
        const bool has_acl = above->metadata->acls && !above->metadata->acls->access.empty();
        if (has_acl || (above->mode & 0011) != 0011) closed.insert(above->id);
    }
    return closed;
}

/// Whether `old`, in the tree `from`, gets the rights and content of `next` before it moves to that place in `to`.
/// A change that only takes rights away comes first, and one that only gives some comes last. Any other is made behind
/// the closed directory, if only one of the two places has one.
template <class From, class To, class Entry>
bool changes_before_move(const From& from, const local_entry& old, const To& to, const Entry& next,
                         bool has_other_accounts) {
    if (old.where.parent == next.where.parent || old.type == entry_type::symlink) return false;
    if (!has_other_accounts && wider_for_others(old.mode, next.mode) == 0) return false;
    const bool widens = wider_for_others(next.mode, old.mode) != 0;
    if (!has_other_accounts && !widens && old.hash == next.hash) return true;

    const auto left = closed_directories(from, old.where.parent), entered = closed_directories(to, next.where.parent);
    if (std::ranges::includes(left, entered)) return true;
    return !widens && !std::ranges::includes(entered, left);
}

}  // namespace lockstep::folder::detail
