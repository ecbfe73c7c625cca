// Describes log entries as text, for `--log-level debug`.
#pragma once

#include <lockstep/folder/tree/tree.hpp>
#include <lockstep/raft/message.hpp>

#include <string>

namespace program {

/// Returns a line such as "entry 12: node 2 wrote docs/a.txt", or an empty string if the entry holds no valid command.
/// `tree` is the tree after the entry was applied.
std::string describe_entry(const lockstep::raft::entry& entry, const lockstep::folder::tree& tree);

}  // namespace program
