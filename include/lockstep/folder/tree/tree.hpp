// The replicated directory as a value: entries by id and by name, each node's session, the locks, and a digest. It
// enforces the structure of a tree, not the rules for commands (see apply.hpp).
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/persistent_index.hpp>
#include <lockstep/base/shared_record.hpp>
#include <lockstep/folder/tree/entry.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <algorithm>
#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::folder {

/// The current session of a node, and the last sequence number applied from it.
struct session_state {
    std::uint64_t number = 0;
    std::uint64_t last = 0;
    friend bool operator==(const session_state&, const session_state&) = default;
};

/// A committed purge. The tree keeps it, so that a node that catches up by a snapshot hears of it.
struct purge {
    log_index index;
    entry_id request;
    std::string path;
    friend bool operator==(const purge&, const purge&) = default;
};
/// How many purges a tree remembers.
inline constexpr std::size_t purges_max = 64;

/// Like `placement`, but does not own the name. For lookups.
struct placement_view {
    entry_id parent;
    std::string_view name;
    friend auto operator<=>(const placement_view&, const placement_view&) = default;
    friend bool operator==(const placement_view&, const placement_view&) = default;
};
inline placement_view view_of(const placement& where) noexcept { return {where.parent, where.name}; }

/// An entry that several trees can have in common.
using shared_entry = shared_record<entry>;

/// A persistent data structure: copying is O(1), and copies can be used in other threads. Pointers to entries are valid
/// until this tree is changed or destroyed.
class tree {
public:
    /// Returns nullptr for unknown ids, and for the root, which has no entry.
    const entry* find(entry_id id) const noexcept { return by_id_.find(id); }
    /// Like find(), but the result outlives this tree.
    shared_entry share(entry_id id) const noexcept { return by_id_.find(id); }
    const entry* find_at(const placement& where) const { return by_place_.find(view_of(where)); }
    bool is_directory(entry_id id) const noexcept {
        const entry* e = find(id);
        return id == root_entry || (e && e->type == entry_type::directory);
    }

    std::optional<entry_id> child(entry_id parent, std::string_view name) const {
        const entry* const e = by_place_.find({parent, name});
        return e ? std::optional(e->id) : std::nullopt;
    }
    /// Calls f(const entry&) for each entry in a directory, in order of name.
    template <class F>
    void for_each_child(entry_id parent, F f) const {
        by_place_.visit_from({parent, {}}, [&](const entry& e) {
            if (e.where.parent == parent) f(e);
            return e.where.parent == parent;
        });
    }
    std::vector<entry_id> children(entry_id parent) const {
        std::vector<entry_id> ids;
        for_each_child(parent, [&](const entry& e) { ids.push_back(e.id); });
        return ids;
    }
    bool has_children(entry_id parent) const {
        const entry* const first = by_place_.first_from({parent, {}});
        return first && first->where.parent == parent;
    }

    /// The entry at a path; "" is the root.
    LOCKSTEP_DECL std::optional<entry_id> resolve(std::string_view path) const;
    /// Returns the path of an entry, or nothing if the entry is unknown.
    LOCKSTEP_DECL std::optional<std::string> path_of(entry_id id) const;
    /// Whether `id` is below `above`, at any depth. An entry is not below itself.
    LOCKSTEP_DECL bool is_ancestor(entry_id above, entry_id id) const;

    /// Calls f(const entry&) for each entry, in order of id.
    template <class F>
    void for_each(F f) const {
        by_id_.for_each([&](const entry& e) { f(e); });
    }

    /// Calls f(const entry&) for the entries after `after`, in order of id, until f returns false. With root_entry,
    /// starts at the first.
    template <class F>
    void for_each_after(entry_id after, F f) const {
        by_id_.visit_from(after, [&](const entry& e) { return e.id == after || f(e); });
    }

    std::size_t size() const noexcept { return by_id_.size(); }
    std::uint64_t files() const noexcept { return files_; }
    std::uint64_t directories() const noexcept { return by_id_.size() - files_ - links_; }
    std::uint64_t links() const noexcept { return links_; }
    /// Total size of all files.
    std::uint64_t bytes() const noexcept { return bytes_; }
    /// Whether is_extended() holds for an entry.
    bool has_extended_entries() const noexcept { return extended_ != 0; }

    /// Returns a hash of all entries, sessions, purges and locks. It does not depend on the order of changes.
    LOCKSTEP_DECL std::uint64_t digest() const noexcept;
    /// Like digest(), but only of the entries, and without their extended attributes: a purge destroys former ones.
    std::uint64_t entries_digest() const noexcept { return entries_sum_; }

    /// The newest purges, oldest first.
    std::span<const purge> purges() const noexcept { return purges_ ? *purges_ : std::span<const purge>(); }

    /// Valid until this tree is changed.
    lock_requests locks() const noexcept { return locks_ ? *locks_ : lock_requests(); }

    std::optional<session_state> session(node_id node) const {
        const node_session* const s = sessions_.find(node);
        return s ? std::optional(s->state) : std::nullopt;
    }
    template <class F>
    void for_each_session(F f) const {
        sessions_.for_each([&](const node_session& s) { f(s.node, s.state); });
    }

    /// Adds or replaces an entry. Precondition: no other entry has the same parent and name. The caller must ensure
    /// that in the end all parents are directories and that there are no cycles.
    LOCKSTEP_DECL void put(const entry& e);
    /// Precondition: the entry exists.
    LOCKSTEP_DECL void erase(entry_id id);
    LOCKSTEP_DECL void set_session(node_id node, session_state state);
    /// Forgets the oldest purge if there are more than purges_max.
    LOCKSTEP_DECL void add_purge(purge newest);
    /// Adds a request, or replaces the one with its name and fence. These two are linear in the number of requests.
    LOCKSTEP_DECL void put_lock(const lock_request& request);
    LOCKSTEP_DECL void erase_locks(std::span<const entry_id> ids);

    /// Builds a tree from entries sorted by id. `by_place` holds indexes into `by_id`, sorted by parent and name.
    /// Nothing is validated: use tree_builder for untrusted input.
    LOCKSTEP_DECL static tree from_sorted(const std::vector<shared_entry>& by_id,
                                          const std::vector<std::size_t>& by_place);

    /// Calls f(id, before, after) for each entry that differs, in order of id. A missing entry is nullptr.
    template <class F>
    friend void diff(const tree& before, const tree& after, F f) {
        diff(before.by_id_, after.by_id_, [&](const entry* a, const entry* b) {
            if (!a || !b || *a != *b) f((a ? a : b)->id, a, b);
        });
    }

    friend bool operator==(const tree& a, const tree& b) {
        bool same = a.size() == b.size() && std::ranges::equal(a.purges(), b.purges()) &&
                    std::ranges::equal(a.locks(), b.locks());
        diff(a.sessions_, b.sessions_,
             [&](const node_session* x, const node_session* y) { same = same && x && y && x->state == y->state; });
        if (same) diff(a, b, [&](entry_id, const entry*, const entry*) { same = false; });
        return same;
    }

private:
    struct node_session {
        node_id node;
        session_state state;
    };
    struct id_of {
        entry_id operator()(const entry& e) const noexcept { return e.id; }
    };
    struct place_of {
        placement_view operator()(const entry& e) const noexcept { return view_of(e.where); }
    };
    struct node_of {
        node_id operator()(const node_session& s) const noexcept { return s.node; }
    };

    LOCKSTEP_DECL void account(const entry& e, bool in);

    persistent_index<shared_entry, id_of> by_id_;
    persistent_index<const entry*, place_of> by_place_;  ///< by_id_ keeps these entries alive
    persistent_index<shared_record<node_session>, node_of> sessions_;
    std::shared_ptr<const std::vector<purge>> purges_;        ///< null if there are none
    std::shared_ptr<const std::vector<lock_request>> locks_;  ///< may be null
    std::uint64_t files_ = 0;
    std::uint64_t links_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t extended_ = 0;
    recent_metadata recent_;
    /// The basis of digest(): two sums of independent hashes over all entries and sessions. A sum does not depend on
    /// the order of changes, and removing an entry just subtracts its hashes.
    std::uint64_t sum_[2] = {0, 0};
    std::uint64_t entries_sum_ = 0;  ///< the entries' share of sum_[0]
};

/// Describes what is wrong with an entry by itself, such as an invalid name or a field that its type does not have.
/// Empty if it is valid.
LOCKSTEP_DECL std::string_view find_fault(const entry& e) noexcept;

/// Describes the first error in the structure of a tree (missing parent, cycle, duplicate name, wrong counts), or
/// returns nothing. O(n * depth): for tests and the simulator. Use tree_builder for input from outside.
LOCKSTEP_DECL std::optional<std::string> find_fault(const tree& t);

}  // namespace lockstep::folder

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/tree/impl/tree.ipp>
#endif
