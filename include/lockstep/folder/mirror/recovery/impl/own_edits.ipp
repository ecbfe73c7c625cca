#pragma once

#include <lockstep/folder/mirror/recovery/own_edits.hpp>

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/tree/apply.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::sync {

using folder::operation;

namespace detail {

class decided_edits {
public:
    decided_edits(journal_state& state, const committed_changes& changes)
        : state_(state), changes_(changes), proposed_(std::exchange(state.proposed, {})) {
        const applied_record applied = std::exchange(state.applied, {});
        proven_[applied.session.number] = applied.sequence;
        // A session's commands are applied in order, so the trace of one proves all earlier ones.
        for (const auto& [entry, edits] : proposed_)
            for (const proposed_edit& edit : edits)
                if (committed_.find(command_of(edit))) {
                    std::uint64_t& last = proven_[edit.session.number];
                    last = std::max(last, edit.sequence);
                }
    }

    std::map<entry_id, entry_states> run() {
        // New directories come first, since one that was merged gives its children another parent.
        for (const auto& [entry, edits] : proposed_)
            if (makes_new(edits.front())) add(edits);
        for (const auto& [entry, edits] : proposed_)
            if (!makes_new(edits.front())) add(edits);
        for (const auto& [staged, edit] : std::exchange(state_.displaced_edits, {})) add_displaced(edit);
        sometimes(probe::edits_decided_unrecorded, !states_.empty());
        return std::move(states_);
    }

private:
    static entry_id command_of(const proposed_edit& edit) noexcept { return {edit.session, edit.sequence}; }
    static bool makes_new(const proposed_edit& edit) noexcept {
        return edit.what == operation::create || edit.what == operation::replace;
    }
    /// A flawed content is proposed without a base.
    static bool has_whole_content(const proposed_edit& edit) noexcept {
        const bool has_base = edit.content_base != log_index{};
        const bool overwrites = edit.what == operation::write || edit.what == operation::replace;
        return edit.record && (edit.what == operation::create || (overwrites && has_base));
    }
    static bool has_content(const folder::entry& e, const local_record& r) noexcept {
        return e.type == r.type && e.hash == r.hash && e.size == r.size;
    }

    void add(const std::vector<proposed_edit>& edits) {
        restore_void_record(edits);
        for (const proposed_edit& edit : edits) {
            if (is_decided(edit)) {
                known_record record = record_after(edit);
                const entry_id id = record ? record->id : edit.entry;
                if (id != edit.entry) add_state(edit.entry, std::nullopt);
                add_state(id, std::move(record));
            } else if (has_whole_content(edit)) {
                state_.read.try_emplace(edit.entry, whole_record{edit.entry, edit.record->disk.inode, edit.record->hash,
                                                                 edit.record->disk.mtime_ns});
            }
            if (!is_decided(edit)) follow_parent(edit);
        }
    }
    /// If a directory gets another id while an entry in it has an undecided edit, only the note of that edit has the new
    /// id. It holds although the edit is lost. With the old id the record would be dropped, and the file count as new.
    void follow_parent(const proposed_edit& edit) {
        if (!edit.record || (edit.what != operation::write && edit.what != operation::set_attributes)) return;
        known_record known = state_.synced.find(edit.entry);
        if (const auto states = states_.find(edit.entry); states != states_.end()) known = states->second.back();
        if (!known || known->where == edit.record->where || known->where.name != edit.record->where.name) return;
        if (known->where.parent == root_entry || committed_.find(known->where.parent)) return;
        known->where.parent = edit.record->where.parent;
        add_state(edit.entry, std::move(known));
    }
    /// After `rm -r a; mv b a`, the old entry gets a temporary name until its removal is proposed. Meanwhile the record
    /// of `b` may void the old entry's. Without one, the entry would count as new, and as lost by a power failure.
    void restore_void_record(const std::vector<proposed_edit>& edits) {
        const proposed_edit& first = edits.front();
        if (edits.size() == proposals_of_entry_max || state_.synced.contains(first.entry)) return;
        if (first.what != operation::move || !first.record || !is_decided(first)) return;
        const folder::placement& where = first.record->where;
        if (is_name_of_command(where.name, first.entry) && !state_.synced.child(where.parent, where.name))
            state_.synced.put(*first.record);
    }
    void add_state(entry_id id, known_record record) {
        entry_states& states = states_[id];
        if (states.empty()) states.push_back(state_.synced.find(id));
        states.push_back(std::move(record));
    }

    void add_displaced(const proposed_edit& edit) {
        const auto intent = state_.intents.find(edit.staged);
        if (intent == state_.intents.end() || !edit.record) return;
        if (!is_decided(edit) || changes_.without_effect.contains(command_of(edit))) return;
        local_record record = *edit.record;
        if (committed_.find(command_of(edit))) record.id = command_of(edit);  // a conflict copy
        if (const folder::entry* const now = committed_.find(record.id); now && has_content(*now, record)) {
            record.where = now->where;
            record.content_version = now->content_version;
            record.placement_version = now->placement_version;
            intent->second.path = *committed_.path_of(record.id);
        }
        intent->second.expected = std::move(record);
    }

    bool is_decided(const proposed_edit& edit) const {
        if (edit.sequence == 0) return true;
        const auto proven = proven_.find(edit.session.number);
        if (proven != proven_.end() && edit.sequence <= proven->second) return true;
        const auto ended = changes_.ended.find(edit.session.number);
        return ended != changes_.ended.end() ? edit.sequence <= ended->second : shows(edit);
    }

    /// Whether the committed tree has the result of the edit. It does not matter if an equal edit by another node
    /// caused that result.
    bool shows(const proposed_edit& edit) const {
        const folder::entry* const now = committed_.find(edit.entry);
        if (!now || !edit.record) return !now && !edit.record;
        switch (edit.what) {
            case operation::write: return now->content_version > edit.content_base && has_content(*now, *edit.record);
            case operation::move:
                return now->placement_version > edit.placement_base && now->where == edit.record->where;
            case operation::set_attributes:
                return now->mode == edit.record->mode && now->mtime_ns == edit.record->mtime_ns &&
                       now->metadata->only(edit.record->seen->known()) ==
                           edit.record->metadata->only(edit.record->seen->known());
            default: return false;  // the constructor has already checked commands that create an entry
        }
    }

    /// The local record that edit_tracker::decided() would have made.
    known_record record_after(const proposed_edit& edit) {
        if (!edit.record) return std::nullopt;
        local_record record = *edit.record;
        if (const auto other = merged_.find(record.where.parent); other != merged_.end())
            record.where.parent = other->second;
        const folder::entry* const now = committed_.find(edit.entry);
        if (!now) return without_entry(edit, std::move(record));
        // The cluster has refused a save for the file's conflict copy, so this disk has the only copy.
        if (edit.what == operation::write && changes_.without_effect.contains(command_of(edit))) return std::nullopt;
        const bool is_as_made = makes_new(edit) && now->placement_version == now->content_version;
        if (is_as_made || ((makes_new(edit) || edit.what == operation::move) && now->where == record.where))
            record.placement_version = now->placement_version;
        if ((makes_new(edit) || edit.what == operation::write) && has_content(*now, record))
            record.content_version = now->content_version;
        else if (edit.what == operation::write && !has_whole_content(edit))
            record.content_version = {};  // a user who removes these bytes has not seen the committed ones
        return record;
    }

    /// Like record_after(), for an entry that the committed tree lacks. With a record, this node will delete the file.
    known_record without_entry(const proposed_edit& edit, local_record record) {
        const bool brings_content = makes_new(edit) || edit.what == operation::write;
        const folder::entry* const other = committed_.find_at(record.where);
        if (other && brings_content && has_content(*other, record)) return merged(std::move(record), *other);
        const bool had_effect = !changes_.without_effect.contains(command_of(edit));
        // The user moved the file after another node had removed it. The file stays, as a new one.
        if (edit.what == operation::move && record.type != folder::entry_type::directory && !had_effect)
            return std::nullopt;
        // The cluster has refused the content, so this disk has the only copy.
        if (brings_content && (!had_effect || folder::exceeds_path_limits(committed_, record.where)))
            return std::nullopt;
        return record;
    }

    known_record merged(local_record record, const folder::entry& other) {
        const known_record known = state_.synced.find(other.id);
        if (proposed_.contains(other.id) || (known && !same_inode(known->disk, record.disk))) return record;
        merged_[record.id] = other.id;
        record.id = other.id;
        record.placement_version = other.placement_version;
        record.content_version = other.content_version;
        return record;
    }

    journal_state& state_;
    const committed_changes& changes_;
    const folder::tree& committed_ = changes_.now;
    const std::map<entry_id, std::vector<proposed_edit>> proposed_;
    ended_sessions proven_;  ///< the highest sequence numbers that are known to have been applied
    std::map<entry_id, entry_id> merged_;
    std::map<entry_id, entry_states> states_;
};

}  // namespace detail

LOCKSTEP_DECL std::map<entry_id, entry_states> take_own_edits(journal_state& state, const committed_changes& changes) {
    return detail::decided_edits(state, changes).run();
}

}  // namespace lockstep::sync
