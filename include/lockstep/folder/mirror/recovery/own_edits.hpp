// Finds out which of the proposals in the journal were committed, and which local records they led to. Commands of
// earlier sessions can no longer be committed, so the answer is final. Pure.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/recovery/committed_changes.hpp>

#include <map>
#include <vector>

namespace lockstep::sync {

/// The states of one entry on this disk: its durable record, and then the result of each committed edit. A state is
/// empty if the entry was not on the disk, or if a scan must find its file as a new one.
using entry_states = std::vector<known_record>;

/// Takes all proposals out of `state`, and returns the states of each entry that has a committed one. A committed edit
/// of a displaced file updates its intent. The content of an uncommitted edit goes to `state.read`.
LOCKSTEP_DECL std::map<entry_id, entry_states> take_own_edits(journal_state& state, const committed_changes& changes);

}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/mirror/recovery/impl/own_edits.ipp>
#endif
