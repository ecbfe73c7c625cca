// What stays of two concurrent edits. Source: docs/operating/files.md, "Conflicts".
#pragma once

#include <sim/folder/turns/plain_tree.hpp>

#include <optional>
#include <string>

namespace lockstep::sim::turns {

/// `first` and `second` are `base` after one edit each, in the order of the log. `copy_mark`, such as
/// ".conflict-n2-17", marks a conflict copy. Returns nothing for a pair that the manual's table does not cover.
std::optional<plain_tree> merged(const plain_tree& base, const plain_tree& first, const plain_tree& second,
                                 const std::string& copy_mark, bool hides_copy = false);

/// Whether `second` moves a directory that `first` has removed.
bool moves_removed_directory(const plain_tree& base, const plain_tree& first, const plain_tree& second);

}  // namespace lockstep::sim::turns
