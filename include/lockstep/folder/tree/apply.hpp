// The conflict rules: how commands change the tree. Pure: the same commands in the same order give the same tree.
//
// Each command names the versions that its author saw: a write the content version, a move the placement version (name
// and parent), and a removal both. If those versions are still current, the command is applied. Identical contents are
// merged. Otherwise the first command in the log keeps the name, and the later one gets a conflict copy. An edit wins
// against a concurrent removal. See docs/internals/architecture.md.
#pragma once

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::folder {

enum class outcome_kind : std::uint8_t {
    applied,
    no_op,          ///< the tree is already as requested, or the entry no longer exists
    conflict_copy,  ///< stored next to the other version, under a conflict name
    merged,         ///< merged with an existing entry: a directory, or a file with the same content
    refused,        ///< an earlier command wins; nothing changed
    duplicate,      ///< already applied
    gap,            ///< an earlier command of the session is missing
    fenced,         ///< from an old session of its node
    invalid,        ///< malformed; its sequence number is used up, nothing else changed
};
LOCKSTEP_DECL std::string_view to_string(outcome_kind kind) noexcept;

struct outcome {
    outcome_kind kind = outcome_kind::invalid;
    /// The entry that now holds the proposed file: the entry itself, the one it was merged with, or the conflict copy.
    /// If the command had no effect, this is the entry named in the command.
    entry_id entry;
    /// The entries that were created, changed or removed, in order of id and without duplicates.
    std::vector<entry_id> touched;
    friend bool operator==(const outcome&, const outcome&) = default;
};

/// The id of the k-th missing parent directory that the command at `index` recreates. The id uses node 0, which never
/// sends commands, so it cannot collide with an id that a node chose.
inline entry_id made_entry(log_index index, std::uint64_t k) noexcept {
    return {session_id{no_node, index.value}, k + 1};
}

/// Whether a correct node could have sent the command. Does not look at the tree, and does not verify the content hash.
LOCKSTEP_DECL bool well_formed(const command& c) noexcept;

/// Returns "stem.conflict-n<node>-<index>.ext", with "-<counter>" after the index if `counter` is not 0.
///
/// The extension is everything from the last dot on, if the dot is not the first byte and at most 16 bytes follow it.
/// If the name would be too long, the stem is cut at its end, without splitting a UTF-8 character.
/// A hidden name begins with a dot.
LOCKSTEP_DECL std::string conflict_name(std::string_view name, node_id node, log_index index, std::uint64_t counter,
                                        bool is_hidden = false);

/// Applies the command at `index`. Precondition (not checked): indexes increase from call to call. Complexity: O(log n)
/// per changed entry. Moving a directory to a longer path also visits everything below it.
LOCKSTEP_DECL outcome apply(tree& t, log_index index, const command& c);
/// Also gives the touched entries that existed before the command, as they were then, in order of id.
LOCKSTEP_DECL outcome apply(tree& t, log_index index, const command& c, std::vector<entry>& former);

/// Whether the directory `where.parent` exists, and apply() would refuse a new entry there as too long or too deep.
LOCKSTEP_DECL bool exceeds_path_limits(const tree& t, const placement& where);

}  // namespace lockstep::folder

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/tree/impl/apply.ipp>
#endif
