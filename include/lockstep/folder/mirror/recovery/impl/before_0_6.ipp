#pragma once

#include <lockstep/folder/mirror/recovery/before_0_6.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/folder/mirror/local/impl/journal_replay.ipp>

#include <cstdint>

namespace lockstep::sync {
namespace detail {

/// Whether a record of the journal is newer than a proposal of the file `proposed`. The two files have no common order.
inline bool is_newer(const local_record& record, const proposed_edit& edit) {
    if (record.content_version > edit.content_base || record.placement_version > edit.placement_base) return true;
    // Mode and mtime have no version number. A chmod of a directory by this node leaves the old ctime in its record.
    if (edit.what != folder::operation::set_attributes || !edit.record || !same_inode(record.disk, edit.record->disk))
        return false;
    const std::int64_t recorded_ns = record.disk.ctime_ns, edited_ns = edit.record->disk.ctime_ns;
    return recorded_ns > edited_ns || (recorded_ns == edited_ns && record.mode != edit.record->mode);
}

LOCKSTEP_DECL std::vector<intent_record> committed_moves(const local_tree& records, const folder::tree& committed) {
    std::vector<intent_record> steps;
    records.for_each([&](const local_record& record) {
        const folder::entry* const now = committed.find(record.id);
        if (!now || now->where == record.where) return;
        intent_record& step = steps.emplace_back();
        step.expected = step.record = record;
        step.record.where = now->where;
        step.record.placement_version = now->placement_version;
        step.record.parked = false;
    });
    return steps;
}

}  // namespace detail

LOCKSTEP_DECL void add_former_proposals(journal_state& state, const std::vector<byte_buffer>& records) {
    constexpr std::uint8_t version = 1, recorded_tag = 2;
    for (const byte_buffer& bytes : records) {
        byte_reader from{byte_view(bytes)};
        if (from.number<std::uint8_t>() != version) continue;
        if (from.number<std::uint8_t>() == recorded_tag) {
            state.proposed.erase(detail::read_entry_id(from));
            continue;
        }
        const proposed_edit edit = detail::read_proposal(from);
        const known_record record = state.synced.find(edit.entry);
        if (from.failed() || (record && detail::is_newer(*record, edit))) continue;
        detail::replay(state, edit);
    }
}

}  // namespace lockstep::sync
