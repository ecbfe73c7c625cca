#pragma once

#include <sim/checkers/wal_image.hpp>

#include <algorithm>

namespace lockstep::sim {

struct whole_batch {
    durable_write write;
    std::uint64_t number = 0;
    std::uint64_t end = 0;  ///< the offset after its last record
};

inline std::optional<whole_batch> read_whole_batch(byte_view bytes, std::uint64_t offset, std::uint64_t seed) {
    namespace format = storage::wal_format;
    const auto batch = format::read_batch_header(bytes, offset, seed);
    if (!batch) return std::nullopt;
    durable_write w{batch->term, batch->voted_for, batch->first, {}, std::nullopt, false};
    w.entries.reserve(batch->count);
    std::uint64_t at = offset + format::batch_header_size;
    for (std::uint32_t i = 0; i < batch->count; ++i) {
        const auto record =
            format::read_record(bytes.subspan(std::min(static_cast<std::size_t>(at), bytes.size())), at, seed);
        if (!record || record->index != batch->first + i) return std::nullopt;
        if (const auto base = format::read_base(*record)) {
            w.base = base->at;
            w.anew = base->anew;
        } else {
            w.entries.push_back(mark_of(record->term, record->kind, record->data));
            if (record->kind == static_cast<std::uint32_t>(raft::entry_kind::configuration))
                if (auto value = raft::decode_configuration(record->data)) w.configurations[record->index] = *value;
        }
        at += format::record_size(record->data.size());
    }
    if (at != offset + format::batch_header_size + batch->body) return std::nullopt;
    return whole_batch{std::move(w), batch->number, at};
}

/// A sync of the current segment makes more of its batches durable. A sync of another segment or of the log directory
/// may make the next segment durable.
LOCKSTEP_DECL void wal_image::synced(const disk_inode& inode) {
    using namespace storage::wal_format;
    if (&inode == segment_.get()) return take_batches();
    const bool segment =
        inode.content.size() >= header_size && as_text(byte_view(inode.content).first(magic.size())) == magic;
    if (segment || (inode.is_directory() && directory_.path().ends_with(inode.name))) follow();
}

LOCKSTEP_DECL void wal_image::follow() {
    do take_batches();
    while (next_segment());
}

LOCKSTEP_DECL void wal_image::take_batches() {
    if (!segment_) return;
    while (auto batch = next_batch()) persisted_(std::move(*batch));
}

/// Advances to the next segment if its first batch has the next batch number. Initially, it starts at the oldest
/// segment. Empty segments are skipped: the log leaves one empty if its format version cannot represent the next batch.
/// A torn batch does not count. Recovery erases it, and a later start may append to the earlier segment again.
LOCKSTEP_DECL bool wal_image::next_segment() {
    namespace format = storage::wal_format;
    const inode_ptr directory = directory_.get();
    if (!directory) return false;
    std::uint64_t next = sequence_ + 1;
    if (sequence_ == 0) {
        const auto is_segment = [](const auto& entry) { return format::sequence_of(entry.first).has_value(); };
        const auto first = std::find_if(directory->entries.begin(), directory->entries.end(), is_segment);
        if (first == directory->entries.end()) return false;
        next = *format::sequence_of(first->first);
    }
    for (;; ++next) {
        const std::string name = format::segment_name(next);
        const auto found = directory->entries.find(name);
        if (found == directory->entries.end() || !disk_.is_durable_name(*directory, name)) return false;
        const byte_view bytes = found->second->synced_bytes();
        if (bytes.size() < format::header_size) return false;
        const auto header = format::decode_header(bytes.first(format::header_size));
        if (!header || header->sequence != next) return false;
        const std::uint64_t seed = format::segment_seed(*header);
        const auto batch = read_whole_batch(bytes, format::header_size, seed);
        if (!batch) continue;
        if (number_ != 0 && batch->number != number_ + 1) return false;
        segment_ = found->second;
        sequence_ = next;
        seed_ = seed;
        offset_ = format::header_size;
        if (number_ == 0) number_ = batch->number - 1;
        return true;
    }
}

LOCKSTEP_DECL std::optional<durable_write> wal_image::next_batch() {
    auto batch = read_whole_batch(segment_->synced_bytes(), offset_, seed_);
    if (!batch || batch->number != number_ + 1) return std::nullopt;
    offset_ = batch->end;
    number_ = batch->number;
    return std::move(batch->write);
}

}  // namespace lockstep::sim
