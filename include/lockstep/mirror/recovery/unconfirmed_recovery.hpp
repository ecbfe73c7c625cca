// Gives local records to users' edits that were committed, but not fsynced and recorded, when the last run ended.
// After a kill, the disk has the last of them. A power failure may have undone any part: the name, the bytes, the mode or
// the mtime. The record then describes what is left, so that no scan proposes it, and the writer repairs it. Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/mirror/recovery/edit_remains.hpp>
#include <lockstep/mirror/recovery/entry_finder.hpp>
#include <lockstep/mirror/recovery/own_edits.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

template <file_system FileSystem>
class unconfirmed_recovery {
public:
    unconfirmed_recovery(recovering_disk<FileSystem>& disk, entry_finder<FileSystem>& finder,
                         const folder::tree& committed)
        : disk_(disk), finder_(finder), committed_(committed) {}

    void run(std::map<entry_id, entry_states> edited) {
        // Erase all records before adding any, since two entries may have swapped paths.
        for (const auto& [id, states] : edited) records_.erase(id);
        for (const auto& [id, states] : edited)
            if (states.back()) claim(*states.back());
        for (const auto& [id, states] : edited)
            if (disk_.out.state.rebooted && is_away(states)) doubt_unseen(id, states.front());
        std::erase_if(edited, [this](const auto& each) { return is_away(each.second); });
        for (const auto& [id, states] : edited) note_whole(states);
        if (disk_.out.state.rebooted) find_remains(edited);
        // Also after a boot, since users may have been at work before the node.
        for (const auto& [id, states] : edited) request_syncs(states);
    }

private:
    bool is_away(const entry_states& states) const {
        return any_state(states, [this](const local_record& state) { return disk_.is_away(state.where); });
    }
    bool is_free(const folder::placement& where) const { return !records_.child(where.parent, where.name); }

    /// Whether the record's name belongs to another record. The disk decides that, and the cluster breaks a tie.
    bool has_lost_name(const local_record& record) {
        const auto other = records_.child(record.where.parent, record.where.name);
        if (!other || record.parked) return false;
        const bool is_other_there = finder_.in_place(*records_.find(*other)).has_value();
        if (is_other_there != finder_.in_place(record).has_value()) return is_other_there;
        return other == committed_.child(record.where.parent, record.where.name);
    }
    void claim(const local_record& record) {
        if (!has_lost_name(record)) disk_.put(record);
    }

    /// An unmounted disk may have lost a new file or new bytes. Without a version, whatever a scan finds there can neither
    /// replace nor remove the committed file.
    void doubt_unseen(entry_id id, const known_record& durable) {
        known_record record = records_.find(id);
        if (!record || record->type == folder::entry_type::directory) return;
        if (durable && durable->hash == record->hash && same_inode(durable->disk, record->disk)) return;
        record->content_version = {};
        records_.put(*record);
    }

    /// A file that has left its name may have another one by now. The power may fail before a scan finds it.
    void note_whole(const entry_states& states) {
        const known_record& old = states.front();
        if (!old || (states.back() && same_inode(old->disk, states.back()->disk))) return;
        if (!disk_.out.state.rebooted && old->content_version == log_index{}) return;
        disk_.out.state.read.try_emplace(old->id,
                                         whole_record{old->id, old->disk.inode, old->hash, old->disk.mtime_ns});
    }

    void request_syncs(const entry_states& states) {
        for (const known_record& state : states)
            if (state) finder_.sync_parent(state->where);
        if (const auto found = states.back() ? finder_.find(*states.back()) : std::nullopt)
            disk_.sync_later(found->path, found->disk.type);
    }

    void find_remains(const std::map<entry_id, entry_states>& edited) {
        for (const auto& [id, states] : edited) records_.erase(id);
        for (const auto& [id, states] : edited) {
            // A removal was durable before it was proposed.
            if (const known_record found = states.back() ? under_known_name(states) : std::nullopt) claim(*found);
        }
        for (const auto& [id, states] : edited)
            if (states.back()) find_last(states);
    }

    /// The newest name of the entry that leads to one of its inodes.
    known_record under_known_name(const entry_states& states) {
        for (auto named = states.rbegin(); named != states.rend(); ++named) {
            const auto found = *named ? finder_.occupant(**named) : std::nullopt;
            if (!found) continue;
            const auto held = std::find_if(states.rbegin(), states.rend(), [&](const known_record& state) {
                return state && same_inode(state->disk, found->disk);
            });
            if (held == states.rend()) continue;
            sometimes(probe::committed_edit_undone, named != states.rbegin() || held != states.rbegin());
            local_record record = remains_.as_found(**held, *found, states);
            record.where = (*named)->where;
            record.parked = (*named)->parked;
            record.placement_version = (*named)->placement_version;
            return record;
        }
        return std::nullopt;
    }

    /// Accounts for the inode of the last edit, if it has none of the entry's names.
    void find_last(const entry_states& states) {
        const local_record& last = *states.back();
        const known_record known = records_.find(last.id);
        if (known && same_inode(known->disk, last.disk)) return;
        const auto found = finder_.search(last.disk);
        if (found && may_have_lost_rename(states) && has_earlier_name(last, *found))
            return record_earlier_name(remains_.as_found(last, *found, states), *found);
        if (known || !is_free(last.where) || (found && is_about_to_be_replaced(*found))) return;
        // Only a user can have removed a durable file. Without a record, any other file is written again.
        if (found) disk_.put(remains_.as_found(last, *found, states));
        else if (finder_.was_recorded(last) || was_replaced(last)) disk_.put(last);
    }

    /// Whether one of the edits gave its inode a name that a power failure can undo. A move over a file cannot be undone,
    /// since it was durable before it was proposed.
    bool may_have_lost_rename(const entry_states& states) const {
        const local_record& last = *states.back();
        if (!states.front()) return true;
        if (!same_inode(states.front()->disk, last.disk)) return !finder_.was_recorded(last);
        return any_state(states, [&](const local_record& state) { return state.where != last.where; });
    }

    /// Whether the file counts as an old version of another entry. A move to that path would lose its content.
    bool is_about_to_be_replaced(const sighting& found) const {
        const known_record there = records_.find_path(found.path);
        const folder::entry* const wanted = there ? committed_.find(there->id) : nullptr;
        return wanted && wanted->hash != there->hash && same_inode(there->disk, found.disk);
    }

    /// A file in place of a file is a save. Anything else from after the boot may have found the name free.
    bool was_replaced(const local_record& last) {
        const auto now = finder_.occupant(last);
        return now && (now->disk.type == last.disk.type || now->disk.ctime_ns <= disk_.out.state.boot.boot_ns);
    }

    /// A later rename would have advanced the ctime. A name that was made up for a command was never on the disk.
    static bool has_earlier_name(const local_record& last, const sighting& found) {
        return found.disk.ctime_ns <= last.disk.ctime_ns && !is_name_of_command(last.where.name, last.id) &&
               !entry_finder<FileSystem>::is_in_staging(found.path);
    }

    /// Records a file under the temporary name of its save. If the old version is still in place, the file gets an id
    /// that the cluster lacks, so that the writer removes it.
    void record_earlier_name(local_record record, const sighting& found) {
        const split_path at(found.path);
        const auto parent = records_.resolve(at.parent);
        // One of several hard links may be meant to stay.
        if (!parent || (record.type != folder::entry_type::directory && may_have_more_names(record.disk))) return;
        record.where = {*parent, at.name};
        record.placement_version = {};
        if (records_.contains(record.id)) record.id = {session_id{}, found.disk.inode};
        if (is_free(record.where)) disk_.put(record);
    }

    recovering_disk<FileSystem>& disk_;
    entry_finder<FileSystem>& finder_;
    const folder::tree& committed_;
    edit_remains<FileSystem> remains_{disk_, finder_};
    local_tree& records_ = disk_.out.state.synced;
};

}  // namespace lockstep::sync::detail
