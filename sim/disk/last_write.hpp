// Finds the last batch of a node's log, once the node can tell damage in it from an interrupted write. That is when the
// note beside the log names its end (docs/internals/formats/members.md, "The log note").
#pragma once

#include <sim/disk/kept_files.hpp>

#include <lockstep/cluster/node/state/log_note_file.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::sim {

/// The note as a power failure would leave it. It is empty if it is torn, or a write of it is not synced.
inline log_note durable_note(const sim_disk& disk, const std::string& state) {
    constexpr std::size_t header_size = storage::durable_file_format::header_size;
    const inode_ptr home = disk.find(state), file = disk.find(state + "/" + std::string(applied_file_name));
    if (!file || !disk.is_durable_name(*home, applied_file_name)) return {};
    const byte_view bytes = file->synced_bytes();
    if (bytes.size() < header_size || !equal(bytes, file->content)) return {};
    const byte_view note = bytes.subspan(header_size);
    return equal(storage::detail::framed(note), bytes) ? decode_log_note(note) : log_note{};
}

struct last_write {
    inode_ptr segment;
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
};

/// Empty unless log and note are synced, and the note names the last entry of the last batch.
inline std::optional<last_write> noted_last_write(const sim_disk& disk, const std::string& state) {
    namespace format = storage::wal_format;
    const inode_ptr log = disk.find(state + "/wal");
    const log_promise noted = durable_note(disk, state).promise;
    if (!log || noted.last == log_index{}) return std::nullopt;

    std::optional<last_write> found;
    for (const auto& [name, segment] : log->entries) {
        if (!format::sequence_of(name)) continue;
        const byte_view bytes = segment->content;
        const auto header = format::decode_header(bytes);
        if (!header || !segment->unsynced.empty() || segment->durable) return std::nullopt;
        const std::uint64_t seed = format::segment_seed(*header);
        std::uint64_t at = format::header_size;
        while (const auto batch = format::read_batch_header(bytes, at, seed)) {
            const std::uint64_t body = at + format::batch_header_size, end = body + batch->body;
            const auto record = format::read_record(bytes.subspan(body), body, seed);
            const bool has_entries = record && !format::read_base(*record) && end <= bytes.size();
            found.reset();
            if (has_entries && batch->term == noted.term && batch->first + batch->count == noted.last + 1)
                found = last_write{segment, at, end - at};
            at = end;
        }
    }
    return found;
}

}  // namespace lockstep::sim
