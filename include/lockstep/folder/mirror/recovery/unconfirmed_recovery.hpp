// Gives local records to users' edits that were committed, but not recorded, when the last run ended. Each was durable
// before it was proposed, so the disk has the last of them, also after a power failure. Blocking.
#pragma once

#include <lockstep/folder/mirror/recovery/before_0_6.hpp>
#include <lockstep/folder/mirror/recovery/entry_finder.hpp>
#include <lockstep/folder/mirror/recovery/own_edits.hpp>

#include <algorithm>
#include <map>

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
            if (state.rebooted && !state.has_durable_proposals) unsynced_edits(disk_, finder_).doubt(id, states);
            if (is_away(states)) continue;
            note_whole(states);
            if (!state.has_durable_proposals) unsynced_edits(disk_, finder_).request_syncs(states);
        }
    }

private:
    bool is_away(const entry_states& states) const {
        return std::ranges::any_of(states, [this](const known_record& s) { return s && disk_.is_away(s->where); });
    }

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

    /// A file that has left its name may have another one by now. The power may fail before a scan finds it.
    void note_whole(const entry_states& states) {
        const known_record& old = states.front();
        if (!old || (states.back() && same_inode(old->disk, states.back()->disk))) return;
        if (!disk_.out.state.rebooted && old->content_version == log_index{}) return;
        disk_.out.state.read.try_emplace(old->id,
                                         whole_record{old->id, old->disk.inode, old->hash, old->disk.mtime_ns});
    }

    recovering_disk<FileSystem>& disk_;
    entry_finder<FileSystem>& finder_;
    const folder::tree& committed_;
    local_tree& records_ = disk_.out.state.synced;
};

}  // namespace lockstep::sync::detail
