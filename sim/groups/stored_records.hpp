// Finds the records in the files of a simulated host's log, and decides from those alone which ones a group needs.
// Format: docs/internals/formats/shared_log.md.
#pragma once

#include <sim/disk/kept_files.hpp>
#include <sim/groups/group_place.hpp>

#include <lockstep/cluster/groups/host_directory.hpp>
#include <lockstep/storage/shared_log_format.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// A record of a group, or else a summary or the header of a batch.
struct stored_record {
    inode_ptr file;
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
    group_id group{};
    storage::detail::log_slot serial{};
    storage::detail::group_head head{};
    std::uint32_t entries = 0;
    log_index slot{};
    bool is_needed = false;

    /// An erasure has no stamp.
    bool outdates(const stored_record& old) const noexcept {
        if (group != old.group || serial <= old.serial) return false;
        return old.entries == 0 || head.stamp != old.head.stamp || head.base.index >= old.head.last;
    }
};

namespace detail {

/// `followed` counts the records that a later batch with slots follows. A base has none.
inline void add_records(std::vector<stored_record>& records, std::size_t& followed, const kept_place& segment) {
    namespace format = storage::wal_format;
    const byte_view bytes = segment.file->content;
    const auto header = format::decode_header(bytes);
    if (!header) return;
    const std::uint64_t seed = format::segment_seed(*header);
    for (std::uint64_t at = format::header_size; at < bytes.size();) {
        const auto batch = format::read_batch_header(bytes, at, seed);
        if (!batch) return;
        const std::uint64_t body = at + format::batch_header_size;
        const auto first = format::read_record(bytes.subspan(static_cast<std::size_t>(body)), body, seed);
        if (first && !format::read_base(*first)) followed = records.size();
        if (at >= segment.to) {
            at = body + batch->body;
            continue;
        }
        records.push_back({segment.file, at, format::batch_header_size});
        at = body;
        for (std::uint32_t i = 0; i < batch->count; ++i) {
            const auto inner = format::read_record(bytes.subspan(static_cast<std::size_t>(at)), at, seed);
            if (!inner) return;
            const std::uint64_t size = format::record_size(inner->data.size());
            const log_record stored{inner->index, inner->term, static_cast<std::uint8_t>(inner->kind),
                                    shared_bytes::copy_of(inner->data)};
            const auto r = storage::detail::decode_group_record(stored);
            if (inner->kind == 0 && r)
                records.push_back({segment.file, at, size, r->group, r->serial, r->head, r->count, inner->index, true});
            else if (!format::read_base(*inner))  // without its base, the removed segments count as lost
                records.push_back({segment.file, at, size});
            at += size;
        }
    }
}

inline bool has_unsynced_segment(const disk_inode& wal) {
    return std::ranges::any_of(wal.entries, [](const auto& entry) {
        return storage::wal_format::sequence_of(entry.first) &&
               (!entry.second->unsynced.empty() || entry.second->durable);
    });
}

}  // namespace detail

/// Leaves out the last write, where damage looks like a crash. Empty while a power failure could make another the last.
/// Also leaves out summaries and headers that only bases follow: their loss is a lost end, which costs every group.
inline std::vector<stored_record> stored_records(const sim_disk& disk) {
    const std::string log = lockstep::detail::host_log_path(host_path);
    if (const inode_ptr wal = disk.find(log + "/wal"); !wal || detail::has_unsynced_segment(*wal)) return {};
    std::vector<stored_record> records;
    std::size_t followed = 0;
    for (const kept_place& place : kept_places(disk, log))
        if (place.kind == kept_kind::log) detail::add_records(records, followed, place);
    const auto has_no_group = [](const stored_record& r) { return r.slot == log_index{}; };
    const auto tail = records.begin() + static_cast<std::ptrdiff_t>(followed);
    records.erase(std::remove_if(tail, records.end(), has_no_group), records.end());
    for (stored_record& old : records)
        old.is_needed =
            old.is_needed && std::ranges::none_of(records, [&](const stored_record& r) { return r.outdates(old); });
    return records;
}

/// Precondition: one of the records belongs to `group`.
inline const stored_record& newest_record(const std::vector<stored_record>& records, group_id group) {
    const auto rank = [group](const stored_record& r) { return std::pair(r.group == group, r.serial); };
    return *std::ranges::max_element(records, {}, rank);
}

}  // namespace lockstep::sim
