// The steps of recovery that only a state stored before 0.6 needs, at its first start after the upgrade. Its journal
// lacks, up to 0.4, the intents of moves and the proposals, which lie in a file of their own. Up to 0.5, it lacks the
// promise that a proposed edit is durable, so a power failure may have undone one. Blocking.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/folder/mirror/recovery/entry_finder.hpp>
#include <lockstep/folder/mirror/recovery/own_edits.hpp>

#include <optional>
#include <vector>

namespace lockstep::sync {

/// Adds the proposals of the file `proposed`, in which versions up to 0.4 kept them. Skips unreadable records.
LOCKSTEP_DECL void add_former_proposals(journal_state& state, const std::vector<byte_buffer>& records);

namespace detail {

/// For `lacks_move_intents`: the moves that the last run is most likely to have made, in the place of its intents.
LOCKSTEP_DECL std::vector<intent_record> committed_moves(const local_tree& records, const folder::tree& committed);

/// Without `has_durable_proposals`: the last run proposed its users' edits before they were durable.
template <file_system FileSystem>
class unsynced_edits {
public:
    unsynced_edits(recovering_disk<FileSystem>& disk, entry_finder<FileSystem>& finder)
        : disk_(disk), finder_(finder) {}

    /// A power failure may have undone any part of the edits. With no versions and the rights of the disk in the record,
    /// whatever a scan finds yields to the committed entry.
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

    /// The journal is about to describe the edits, so they must be durable first.
    void request_syncs(const entry_states& states) {
        for (const known_record& state : states)
            if (state) finder_.sync_parent(state->where);
        if (const auto found = states.back() ? finder_.find(*states.back()) : std::nullopt)
            disk_.sync_later(found->path, found->disk.type);
    }

private:
    /// The earlier name to which a file has returned. A scan waits before it proposes a file's move. The record gets its
    /// versions back meanwhile, so that move would win.
    std::optional<folder::placement> undone_rename(const local_record& last, const entry_states& states) {
        if (last.type == folder::entry_type::directory || last.parked || finder_.in_place(last)) return std::nullopt;
        for (const known_record& state : states)
            if (state && !state->parked && same_inode(state->disk, last.disk) &&
                !records_.child(state->where.parent, state->where.name) && finder_.in_place(*state))
                return state->where;
        return std::nullopt;
    }

    recovering_disk<FileSystem>& disk_;
    entry_finder<FileSystem>& finder_;
    local_tree& records_ = disk_.out.state.synced;
};

}  // namespace detail
}  // namespace lockstep::sync

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/mirror/recovery/impl/before_0_6.ipp>
#endif
