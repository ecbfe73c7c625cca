// Gives local records to users' edits that were committed, but not recorded, when the last run ended. Each was durable
// before it was proposed, so the disk has the last of them, also after a power failure. Blocking.
#pragma once

#include <lockstep/folder/mirror/recovery/entry_finder.hpp>
#include <lockstep/folder/mirror/recovery/own_edits.hpp>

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
        const journal_state& state = disk_.out.state;
        for (const auto& [id, states] : edited) {
            if (state.rebooted && !state.has_durable_proposals) doubt(id, states);
            if (is_away(states)) continue;
            note_whole(states);
            if (!state.has_durable_proposals) request_syncs(states);
        }
    }

private:
    bool is_away(const entry_states& states) const {
        return std::ranges::any_of(states, [this](const known_record& s) { return s && disk_.is_away(s->where); });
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

    /// Versions up to 0.5 proposed an edit before it was durable, so a power failure may have undone any part of it.
    /// With no versions and the rights of the disk in its record, whatever a scan finds yields to the committed entry.
    void doubt(entry_id id, const entry_states& states) {
        known_record record = records_.find(id);
        if (!record) return;
        if (const auto earlier = undone_rename(*record, states)) record->where = *earlier;
        const known_record& durable = states.front();
        if (!durable || durable->hash != record->hash || !same_inode(durable->disk, record->disk))
            record->content_version = {};
        record->placement_version = {};
        record->listed_ns = 0;
        record->seen = {};
        auto found = finder_.occupant(*record);
        if (!found) found = finder_.search(*record);
        if (found && found->disk.type == record->disk.type && record->type != folder::entry_type::symlink) {
            record->mode = recorded_mode(*record, found->disk.mode);
            record->disk.mode = found->disk.mode;
            if (record->type == folder::entry_type::file)
                record->mtime_ns = record->disk.mtime_ns = found->disk.mtime_ns;
        }
        records_.put(*record);
    }

    /// The earlier name to which a file has returned. A scan waits before it proposes a file's move. The record gets its
    /// versions back meanwhile, so that move would win.
    std::optional<folder::placement> undone_rename(const local_record& last, const entry_states& states) {
        if (last.type == folder::entry_type::directory || last.parked || finder_.in_place(last)) return std::nullopt;
        for (const known_record& state : states)
            if (state && !state->parked && same_inode(state->disk, last.disk) && is_free(state->where) &&
                finder_.in_place(*state))
                return state->where;
        return std::nullopt;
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

    recovering_disk<FileSystem>& disk_;
    entry_finder<FileSystem>& finder_;
    const folder::tree& committed_;
    local_tree& records_ = disk_.out.state.synced;
};

}  // namespace lockstep::sync::detail
