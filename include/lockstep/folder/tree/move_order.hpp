// Tells whom a move or a change of rights lets in or shuts out, and orders the two when a node finds both at once. The
// state in between must not show a content to somebody who could reach it neither before nor afterwards. Pure.
#pragma once

#include <lockstep/folder/tree/local_entry.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace lockstep::folder::detail {

/// The bits by which the mode `a` allows more than `b` to anybody but the owner, who can change the mode anyway.
constexpr std::uint32_t wider_for_others(std::uint32_t a, std::uint32_t b) noexcept {
    return wider_bits(a, b) & ~0700u;
}

/// What an edit may do to the access of other people. A new owner, for example, does both.
struct access_change {
    bool lets_in = false;
    bool shuts_out = false;
};

constexpr access_change access_by_rights(std::uint32_t old_mode, std::uint32_t mode, bool has_other_accounts) noexcept {
    return {has_other_accounts || wider_for_others(mode, old_mode) != 0,
            has_other_accounts || wider_for_others(old_mode, mode) != 0};
}

inline bool has_acl(const shared_metadata& metadata) { return metadata->acls && !metadata->acls->access.empty(); }

/// A directory that not everybody may enter.
struct closed_directory {
    std::uint32_t entering = 0;  ///< the search bits of the group and of others
    shared_metadata metadata;

    /// Whether everybody whom `other` keeps out is kept out here as well.
    bool is_as_closed_as(const closed_directory& other) const {
        if ((metadata->differences(*other.metadata) & owner_part) != 0) return false;
        if (entering == 0) return true;
        if ((entering & ~other.entering) != 0 || has_acl(metadata) != has_acl(other.metadata)) return false;
        return !has_acl(metadata) || metadata->acls->access == other.metadata->acls->access;
    }
};

/// The closed directories from `parent` upwards.
template <class Tree>
std::vector<closed_directory> closed_directories(const Tree& tree, entry_id parent) {
    std::vector<closed_directory> closed;
    auto above = tree.find(parent);
    for (std::size_t depth = 0; above && depth <= depth_max; ++depth, above = tree.find(above->where.parent)) {
        if (has_acl(above->metadata) || (above->mode & 0011) != 0011)
            closed.push_back({above->mode & 0011, above->metadata});
    }
    return closed;
}

/// For a move from the directory `left` in the tree `from` to the directory `entered` in `to`.
template <class From, class To>
access_change access_by_move(const From& from, entry_id left, const To& to, entry_id entered) {
    if (left == entered) return {};
    const auto lacks_one_of = [](const auto& way, const auto& wanted) {
        return std::ranges::any_of(wanted, [&](const closed_directory& one) {
            return std::ranges::none_of(way, [&](const closed_directory& d) { return d.is_as_closed_as(one); });
        });
    };
    const auto before = closed_directories(from, left), after = closed_directories(to, entered);
    return {lacks_one_of(after, before), lacks_one_of(before, after)};
}

/// Whether an entry gets its new rights and content before it moves to another directory. A change that only takes
/// rights away comes first, and one that only gives some comes last. Any other change, and any new content, is made
/// behind the closed directory.
constexpr bool changes_before_move(access_change move, access_change rights, bool has_new_content) noexcept {
    if (has_new_content && move.lets_in) return true;
    if (!rights.shuts_out) return false;
    if (!rights.lets_in && !has_new_content) return true;
    return !move.shuts_out || move.lets_in;
}

}  // namespace lockstep::folder::detail
