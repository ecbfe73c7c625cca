// Updates the local tree when a proposed edit is decided: committed and applied, so that its outcome is known.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/edits/shown_edits.hpp>
#include <lockstep/folder/tree/late_edits.hpp>
#include <lockstep/folder/tree/parent_modes.hpp>

#include <algorithm>
#include <ranges>

namespace lockstep::sync {

using folder::operation;

LOCKSTEP_DECL void edit_tracker::decided(log_index index, const folder::command& command,
                                         const folder::outcome& outcome, const folder::tree& committed) {
    using kind = folder::outcome_kind;
    if (outcome.kind == kind::duplicate || outcome.kind == kind::gap) return;
    const auto at = undecided_.find(command.sequence);
    if (at == undecided_.end()) return;
    const undecided proposal = std::move(at->second);
    undecided_.erase(at);
    proposal_bytes_ -= proposal.bytes;
    take_outcome(index, command, proposal, outcome, committed);
    follow_lost_edits(command, outcome, committed, proposal.generation);
}

LOCKSTEP_DECL void edit_tracker::take_outcome(log_index index, const folder::command& command,
                                              const undecided& proposal, const folder::outcome& outcome,
                                              const folder::tree& committed) {
    using kind = folder::outcome_kind;
    const bool makes_new = command.what == operation::create || command.what == operation::replace;
    const entry_id fresh{command.session, command.sequence};
    for (entry_id id : {proposal.subject(), fresh}) {
        if (auto owner = by_entry_.find(id); owner != by_entry_.end() && owner->second == command.sequence)
            by_entry_.erase(owner);
        stale_.insert(id);
        release_scans(id);
    }
    stale_.insert(outcome.entry);
    if (!proposal.staged.empty()) {
        const bool taken =
            outcome.kind != kind::invalid && outcome.kind != kind::refused && outcome.kind != kind::fenced;
        if (taken) released_.push_back({proposal.staged, outcome.entry, index});
        else refused_.push_back(proposal.staged);
        return;
    }
    if (proposal.saved_file != root_entry) {
        // The file keeps its old versions, so the cluster's state replaces it next.
        unconfirmed_.insert(proposal.saved_file);
        if (outcome.kind == kind::invalid) skip_refused(proposal.saved_file);
        return;
    }
    if (outcome.kind == kind::conflict_copy && command.what == operation::write)
        bases_.lost(command.entry, outcome.entry);
    const bool changes_bytes = command.what == operation::write || command.what == operation::remove;
    if (changes_bytes && outcome.kind != kind::conflict_copy && outcome.kind != kind::refused)
        bases_.forget(command.entry);
    const bool was_untracking = untracking_.erase(command.entry) != 0;
    if (was_untracking && !committed.find(command.entry)) return untracked(command);
    if (command.what == operation::replace && !local_.find(command.entry) && !committed.find(command.entry))
        unconfirmed_.insert(command.entry);
    if (makes_new) return decided_create(command, outcome, committed);
    // Another node removed the edited file, and a file with the same content has taken its path. Use that file's id.
    if (command.what == operation::write && outcome.kind == kind::merged && outcome.entry != command.entry &&
        change_id(command.entry, outcome.entry, committed))
        return;
    const known_record record = local_.find(command.entry);
    if (!record && !committed.find(command.entry)) unconfirmed_.insert(command.entry);
    if (!record) return;
    // A local user moved the file while another node removed or replaced it. The move wins: erase the local record, so
    // that a scan proposes the file as new. A file with a temporary name was moved by a node, not by a user, so it
    // keeps its local record and is removed from the disk.
    const bool is_gone = record->type != folder::entry_type::directory && !committed.find(command.entry);
    if (command.what == operation::move && is_gone && !name_before_temporary(record->where.name)) {
        if (auto path = local_.path_of(command.entry)) scan_again({.path = *path}, {}, proposal.generation);
        unconfirmed_.insert(command.entry);
        return forget(command.entry);
    }
    // Another node removed the edited file, and the cluster cannot restore it because its path has become too long.
    if (command.what == operation::write && is_gone && outcome.kind == kind::invalid) {
        unconfirmed_.insert(command.entry);
        return skip_refused(command.entry);
    }
    local_record updated = *record;
    // Update only what the command changed, since the disk may already hold a later edit by the user.
    const bool accepted = outcome.kind == kind::applied || outcome.kind == kind::no_op;
    const folder::entry* now = committed.find(command.entry);
    if (command.what == operation::write && accepted && now && now->hash == command.hash)
        updated.content_version = now->content_version;
    if (command.what == operation::move && accepted && now && now->where == command.where)
        updated.placement_version = now->placement_version;
    if (updated != *record) put(updated);
    unconfirmed_.insert(command.entry);
}

/// Takes an edit for decided if the committed tree has its result, and returns whether it has. Call once the local tree
/// has the edit. Its syncs are still made, before its note reaches the journal.
LOCKSTEP_DECL bool edit_tracker::record_if_shown(const folder::command& command) {
    const entry_id id = command.entry;
    if (!committed_ || by_entry_.contains(id) || !detail::shows_edit(*committed_, command)) return false;
    sometimes(probe::finding_already_committed);
    if (known_record record = local_.find(id); record && command.what != operation::remove) {
        if (command.what == operation::write) record->content_version = committed_->find(id)->content_version;
        if (command.what == operation::move) record->placement_version = committed_->find(id)->placement_version;
        put(*record);
    }
    if (command.what == operation::write || command.what == operation::remove) bases_.forget(id);
    note_state(id);
    unconfirmed_.insert(id);
    stale_.insert(id);
    shown_.push_back(id);
    return true;
}

namespace detail {

/// Infers a plausible outcome of a command from a snapshot that includes it. If the snapshot shows no trace of the
/// command, assumes that it succeeded and that later commands undid it, unless its path is too long.
inline folder::outcome outcome_after(const folder::command& c, const folder::tree& committed) {
    using kind = folder::outcome_kind;
    const entry_id fresh{c.session, c.sequence};
    folder::outcome out;
    out.kind = kind::applied;
    out.entry = c.what == operation::create || c.what == operation::replace ? fresh : c.entry;
    if (c.what == operation::remove && committed.find(c.entry)) out.kind = kind::refused;
    if (committed.find(out.entry)) return out;
    if (c.what == operation::write && committed.find(fresh)) {
        out.kind = kind::conflict_copy;
        out.entry = fresh;
    } else if (c.what == operation::create || c.what == operation::write || c.what == operation::replace) {
        if (folder::exceeds_path_limits(committed, c.where)) out.kind = kind::invalid;
        const folder::entry* const e = committed.find_at(c.where);
        if (!e || e->type != c.type || e->hash != c.hash) return out;
        out.kind = kind::merged;
        out.entry = e->id;
    }
    return out;
}

}  // namespace detail

LOCKSTEP_DECL void edit_tracker::decided_in_snapshot(log_index index, std::uint64_t last,
                                                     const folder::tree& committed) {
    while (!undecided_.empty() && undecided_.begin()->first <= last) {
        const folder::command command = undecided_.begin()->second.command;
        decided(index, command, detail::outcome_after(command, committed), committed);
    }
}

LOCKSTEP_DECL void edit_tracker::decided_create(const folder::command& command, const folder::outcome& outcome,
                                                const folder::tree& committed) {
    using kind = folder::outcome_kind;
    const entry_id fresh{command.session, command.sequence};
    const known_record record = local_.find(fresh);
    if (!record) return;
    if (outcome.kind == kind::invalid || outcome.kind == kind::refused) return skip_refused(fresh);
    // Another node created an equal file or directory at this path first. The local one takes over that id.
    if (outcome.kind == kind::merged && outcome.entry != fresh && change_id(fresh, outcome.entry, committed)) return;
    take_versions(fresh, committed);
    unconfirmed_.insert(fresh);
}

/// Leaves a file on the disk that the cluster did not accept. With a local record, the file would look removed by
/// another node, and this node would delete it.
LOCKSTEP_DECL void edit_tracker::skip_refused(entry_id entry) {
    if (auto path = local_.path_of(entry)) skipped_[*path] = skip_reason::beyond_limits_in_cluster;
    forget(entry);
}

/// Changes the id of a file or directory in the local tree from `id` to `other`; a directory keeps its children.
/// Returns false if `id` is unknown, or if the local tree already has `other` with a different inode, or soon will.
LOCKSTEP_DECL bool edit_tracker::change_id(entry_id id, entry_id other, const folder::tree& committed) {
    const known_record record = local_.find(id);
    const known_record known = local_.find(other);
    if (!record || (known && !same_inode(known->disk, record->disk))) return false;
    if (being_made_.contains(other)) return false;
    local_record same = *record;
    const bool is_drifted = drifted_.contains(id);
    drop(id);
    if (known) drop(other);
    same.id = other;
    put(same);
    if (is_drifted) drifted_.insert(other);
    for (entry_id child : local_.children(id)) {
        local_record moved = *local_.find(child);
        moved.where.parent = other;
        put(moved);
    }
    take_versions(other, committed);
    note_state(other);
    for (entry_id child : local_.children(other)) note_state(child);
    notes_.emplace_back(edit_recorded{id});
    unconfirmed_.insert(other);
    stale_.insert(other);
    return true;
}

/// The directory that this disk has in the place of the new directory `anew`, if the cluster has removed it.
LOCKSTEP_DECL std::optional<entry_id> edit_tracker::former_directory(entry_id anew,
                                                                     const folder::tree& committed) const {
    const folder::entry* const wanted = committed.find(anew);
    if (!wanted || wanted->type != folder::entry_type::directory || local_.find(anew)) return {};
    const auto there = local_.child(wanted->where.parent, wanted->where.name);
    if (!there || committed.find(*there) || is_busy(*there)) return {};
    return local_.find(*there)->type == folder::entry_type::directory ? there : std::nullopt;
}

LOCKSTEP_DECL bool edit_tracker::needs_new_directory(entry_id anew, const folder::tree& committed) const {
    const auto there = former_directory(anew, committed);
    return there && (local_.find(*there)->metadata->known() & ~committed.find(anew)->metadata->known()) != 0;
}

LOCKSTEP_DECL bool edit_tracker::adopt_directory(entry_id anew, const folder::tree& committed) {
    const auto there = former_directory(anew, committed);
    if (!there || !change_id(*there, anew, committed)) return false;
    for (entry_id id : local_.children(anew)) unconfirmed_.insert(id);
    unconfirmed_.insert(*there);
    return true;
}

LOCKSTEP_DECL bool edit_tracker::adopt_link(const folder::entry& anew) {
    const auto there = local_.child(anew.where.parent, anew.where.name);
    if (!there || local_.find(anew.id) || is_busy(*there) || is_busy(anew.id)) return false;
    local_record record = *local_.find(*there);
    if (record.type != folder::entry_type::symlink || is_local_version(record)) return false;
    // The versions stay, so that a user's edit of the old link conflicts with the new one.
    drop(*there);
    record.id = anew.id;
    put(record);
    note_state(anew.id);
    notes_.emplace_back(edit_recorded{*there});
    unconfirmed_.insert({anew.id, *there});
    return true;
}

/// Copies the committed placement version to the local record, and the content version too if the contents are equal.
LOCKSTEP_DECL void edit_tracker::take_versions(entry_id entry, const folder::tree& committed) {
    const known_record record = local_.find(entry);
    const folder::entry* now = committed.find(entry);
    if (!record || !now) return;
    local_record updated = *record;
    updated.placement_version = now->placement_version;
    if (updated.hash == now->hash && updated.size == now->size) updated.content_version = now->content_version;
    put(updated);
}

LOCKSTEP_DECL void edit_tracker::placed(const local_record& record) {
    unseen_.erase(record.id);
    bases_.forget(record.id);
    const known_record old = local_.find(record.id);
    if (!old || old->disk != record.disk) drifted_.erase(record.id);
    local_record now = record;
    now.listed_ns = old ? old->listed_ns : 0;  // `record.listed_ns` dates from planning and may be outdated
    note_former_occupant(now);
    put(now);
    made_up_.erase(record.id);
}

LOCKSTEP_DECL folder::detail::parent_modes edit_tracker::modes_above(entry_id parent, const std::string& path) const {
    struct users_view {
        const edit_tracker& tracker;
        known_record find(entry_id id) const {
            known_record record = tracker.local_.find(id);
            if (record) record->mode = folder::users_mode_of(*record);
            return record;
        }
    };
    return folder::detail::modes_above(users_view{*this}, parent, path);
}

/// The item's own modes date from its displacement. They serve if its directory is forgotten. They also
/// serve for a directory that was opened since, because the writer has opened the file in a closed place.
LOCKSTEP_DECL folder::detail::parent_modes edit_tracker::last_modes_above(const displaced_item& item) const {
    const entry_id parent = item.expected.where.parent;
    const split_path at(item.path);
    const bool fits = item.parent_modes.size() == folder::detail::parents_in(item.path);
    const auto* const removed = removed_directories_.find(parent, at.parent);
    folder::detail::parent_modes modes = fits ? item.parent_modes : folder::detail::parent_modes();
    if (local_.find(parent)) modes = modes_above(parent, item.path);
    else if (removed) modes = *removed;
    if (!fits || std::ranges::none_of(item.parent_modes, folder::detail::is_closed)) return modes;
    modes.resize(item.parent_modes.size());
    for (auto&& [now, then] : std::views::zip(modes, item.parent_modes))
        if ((now.mode & ~then.mode & 0011) != 0) now = then;
    return modes;
}

LOCKSTEP_DECL void edit_tracker::adopted(const local_record& record) {
    const known_record old = local_.find(record.id);
    if (old && old->content_version != record.content_version) unseen_.try_emplace(record.id, old->content_version);
    put(record);
}

LOCKSTEP_DECL folder::version edit_tracker::version_seen(const local_record& record) const {
    if (const folder::entry* const gone = gone_.find(record.id)) return gone->content_version;
    const auto unseen = unseen_.find(record.id);
    return unseen == unseen_.end() ? record.content_version : unseen->second;
}

/// Only an empty directory can be removed, so any local records below it are outdated and are erased too.
LOCKSTEP_DECL void edit_tracker::removed(entry_id entry) { forget(entry); }

LOCKSTEP_DECL void edit_tracker::found_as_known(const std::string& path) {
    const auto there = local_.resolve(path);
    if (!there) return;
    unseen_.erase(*there);
    if (const auto gone = missing_.find(*there); gone != missing_.end()) {
        gone->second.located = whereabouts::unknown;
        if (gone->second.times == 0) missing_.erase(gone);
    }
    if (!is_contested(*there)) return;
    const entry_id rival = local_.rival(*local_.find(*there))->id;
    if ((!local_.path_of(rival) || held_.contains(rival)) && !has_edit(rival)) {
        sometimes(probe::claim_in_parked_directory_given_up);
        forget(rival);
    }
}

LOCKSTEP_DECL std::optional<std::uint64_t> edit_tracker::oldest_generation() const {
    std::optional<std::uint64_t> oldest;
    const auto take = [&](std::uint64_t generation) { oldest = std::min(oldest.value_or(generation), generation); };
    for (const auto& [sequence, proposal] : undecided_) take(proposal.generation);
    const std::map<entry_id, held_opening> stopped = held_openings();
    const auto counts = [&](entry_id entry) { return !stopped.contains(entry); };
    for (const auto& [entry, scans] : waiting_)
        for (const auto& waits : scans)
            if (counts(entry) || !stopped.at(entry).covers(waits.target.path)) take(waits.generation);
    for (const auto& [entry, o] : openings_)
        if (counts(entry)) take(o.generation);
    if (const auto delayed = delayed_.oldest_generation(counts)) take(*delayed);
    return oldest;
}

}  // namespace lockstep::sync
