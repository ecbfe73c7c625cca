// States how the edit tracker's sets and maps relate to each other between any two calls.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

namespace lockstep::sync {

LOCKSTEP_DECL void edit_tracker::check_invariants() const {
    local_.check_invariants();
    delayed_.check_invariants(local_);
    check_undecided();
    check_held();
    // Only the end of an edit releases the scans that wait for it. Without an edit, they and their barriers would hang.
    for (const auto& [entry, scans] : waiting_) LOCKSTEP_ASSERT(has_edit(entry) && !scans.empty());
    for (const entry_id entry : untracking_) LOCKSTEP_ASSERT(by_entry_.contains(entry));
    for (const auto& [entry, o] : openings_) LOCKSTEP_ASSERT(local_.find(entry));
    for (const entry_id entry : drifted_) LOCKSTEP_ASSERT(local_.find(entry));
    for (const auto& [entry, version] : unseen_) LOCKSTEP_ASSERT(local_.find(entry));
    for (const auto& [entry, gone] : missing_) LOCKSTEP_ASSERT(local_.find(entry));
}

/// by_entry_ names the newest undecided command of exactly those entries that have one.
LOCKSTEP_DECL void edit_tracker::check_undecided() const {
    std::uint64_t bytes = 0;
    std::size_t newest = 0;
    for (const auto& [sequence, proposal] : undecided_) {
        const folder::command& command = proposal.command;
        LOCKSTEP_ASSERT(command.session == session_ && command.sequence == sequence && sequence < next_sequence_);
        bytes += proposal.bytes;
        const auto check_busy = [&](entry_id entry) {
            const auto owner = by_entry_.find(entry);
            LOCKSTEP_ASSERT(owner != by_entry_.end() && owner->second >= command.sequence);
            if (owner->second == command.sequence) ++newest;
        };
        const bool creates = command.what == folder::operation::create;
        if (!creates) check_busy(proposal.subject());
        if (creates || command.what == folder::operation::replace) check_busy({session_, sequence});
    }
    LOCKSTEP_ASSERT(by_entry_.size() == newest);
    LOCKSTEP_ASSERT(proposal_bytes_ == bytes);
}

/// A hold is stored twice: in held_, which keeps the writer away, and in the local record, which survives a restart.
LOCKSTEP_DECL void edit_tracker::check_held() const {
    for (const auto& [entry, held] : held_) {
        const known_record record = local_.find(entry);
        LOCKSTEP_ASSERT(record && record->held == held.why && held.why != hold::none);
    }
    local_.for_each([this](const local_record& record) {
        LOCKSTEP_ASSERT(record.held == hold::none || held_.contains(record.id));
    });
}

}  // namespace lockstep::sync
