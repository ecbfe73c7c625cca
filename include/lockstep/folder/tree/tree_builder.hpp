// Builds a tree from untrusted entries, and checks that it is valid. Decoding the entries is the job of `folder/codec/`.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <optional>
#include <utility>
#include <vector>

namespace lockstep::folder {

/// Add the entries in order of id, then the sessions in order of node. Complexity: O(n log n) in total, with a few
/// machine words of extra memory per entry.
class tree_builder {
public:
    tree_builder() = default;
    /// The new tree shares all entries that `similar` has too.
    explicit tree_builder(tree similar) : similar_(std::move(similar)) {}

    /// Returns false and ignores the entry if it is invalid or out of order.
    [[nodiscard]] LOCKSTEP_DECL bool add(entry e);
    /// Returns false and ignores the session if it is invalid or out of order.
    [[nodiscard]] LOCKSTEP_DECL bool add_session(node_id node, session_state state);
    /// Returns false and ignores the purge if it is invalid, out of order or one too many.
    [[nodiscard]] LOCKSTEP_DECL bool add_purge(purge p);
    /// Returns false and ignores the request if it is invalid, out of order or one too many.
    [[nodiscard]] LOCKSTEP_DECL bool add_lock(lock_request request);

    /// Returns the tree and clears the builder. Fails with errc::corrupt if two entries have the same parent and name,
    /// if a parent is missing or not a directory, or if an entry is deeper than depth_max (as in a cycle).
    LOCKSTEP_DECL result<tree> finish();

private:
    LOCKSTEP_DECL std::vector<std::size_t> by_place() const;
    LOCKSTEP_DECL std::optional<std::size_t> find(entry_id id) const;
    LOCKSTEP_DECL bool shaped(const std::vector<std::size_t>& by_place) const;
    LOCKSTEP_DECL result<tree> take() const;

    tree similar_;
    std::vector<shared_entry> entries_;
    std::vector<std::pair<node_id, session_state>> sessions_;
    std::vector<purge> purges_;
    std::vector<lock_request> locks_;
};

}  // namespace lockstep::folder

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/tree/impl/tree_builder.ipp>
#endif
