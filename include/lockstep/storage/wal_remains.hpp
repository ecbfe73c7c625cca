// Finds the intact records in the segments of a damaged write-ahead log, and tells which are lost. Pure. Only for a log
// that keeps to sharing_terms. Rules: docs/internals/formats/shared_log.md.
#pragma once

#include <lockstep/base/endian.hpp>
#include <lockstep/storage/inner_log.hpp>
#include <lockstep/storage/wal_format.hpp>
#include <lockstep/storage/wal_recovery.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

/// Call scan() or skip() for all segments in their order, then finish(). The results go into `wal`.
class wal_remains {
public:
    /// Bounds the index. A larger gap means that the segments are of different ages.
    static constexpr std::uint64_t hole_records_max = std::uint64_t{1} << 26;

    struct extent {
        std::uint64_t segment = 0;
        std::uint64_t from = wal_format::header_size;
        std::uint64_t to = wal_format::header_size;
    };

    wal_remains(const sharing_terms& terms, recovered_wal& wal) : terms_(terms), wal_(wal) {}

    /// Each checksum depends on its offset, so no data of a user can pass for a record.
    void scan(const wal_format::segment_header& header, byte_view bytes) {
        const std::uint64_t seed = wal_format::segment_seed(header);
        const std::uint64_t end = wal_data_end(bytes, wal_format::header_size);
        for (std::uint64_t at = wal_format::header_size; at < end;) {
            if (const auto batch = wal_format::read_batch_header(bytes, at, seed)) {
                begin_batch({header.sequence, at, at + wal_format::batch_header_size + batch->body}, batch);
                at += wal_format::batch_header_size;
            } else if (const auto record = record_at(bytes, at, seed)) {
                add_record(header.sequence, at, *record);
                at += wal_format::record_size(record->data.size());
            } else {
                at += wal_format::alignment;
            }
        }
        const std::uint64_t used = last_batch_in(header.sequence).to;
        if (end > used) leftovers_.push_back({header.sequence, used, end});
    }

    /// The bytes after the last batch so far cannot be read, and may hold any batches.
    void skip() {
        keep_batch();
        is_end_open_ = true;
    }

    /// Returns false if the segments do not form one log.
    bool finish() {
        std::erase_if(leftovers_, [this](const extent& rest) { return wal_.damaged.contains(rest.segment); });
        if (is_torn()) leftovers_.push_back(batch_->bytes);
        else keep_batch();
        apply_base();
        wal_.damage.has_lost_end = is_end_open_ || last() < terms_.durable;
        if (wal_.damage.has_lost_end) {
            if (kept_.segment != 0) wal_.damaged.insert(kept_.segment);
            for (const extent& rest : std::exchange(leftovers_, {})) wal_.damaged.insert(rest.segment);
        }
        wal_.log.term = terms_.term;
        wal_.log.base = {first_ - 1, terms_.term};
        wal_.log.last_index = last();
        if (!wal_.index.empty()) wal_.log.runs = {{first_, terms_.term}};
        return !is_foreign_;
    }

    /// Of the segment that was scanned last. Empty if it has none.
    extent last_batch_in(std::uint64_t segment) const {
        return batch_ && batch_->bytes.segment == segment ? batch_->bytes : extent{segment};
    }
    /// After finish(): the last batch of the log, and the bytes after it that no complete write has left.
    const extent& last_batch() const noexcept { return kept_; }
    const std::vector<extent>& leftovers() const noexcept { return leftovers_; }
    bool is_last_batch_whole() const noexcept { return is_kept_whole_; }

private:
    struct found_batch {
        extent bytes;
        std::optional<wal_format::batch_header> header;  ///< without it, the records may be of several batches
        std::vector<std::pair<log_index, wal_format::record_place>> records{};
        std::optional<wal_format::base_record> base{};

        bool is_whole() const noexcept { return header && (base || records.size() == header->count); }
    };

    log_index last() const noexcept { return first_ + wal_.index.size() - 1; }

    /// Looks at the term first, which saves a checksum at nearly every wrong offset.
    std::optional<wal_format::record_view> record_at(byte_view bytes, std::uint64_t at, std::uint64_t seed) const {
        constexpr std::size_t term_offset = 24;
        const byte_view rest = bytes.subspan(static_cast<std::size_t>(at));
        if (rest.size() < wal_format::record_header_size) return std::nullopt;
        if (load_le<std::uint64_t>(rest.data() + term_offset) != terms_.term.value) return std::nullopt;
        return wal_format::read_record(rest, at, seed);
    }

    /// Any trace of a batch proves that the one before it was durable.
    void begin_batch(const extent& bytes, const std::optional<wal_format::batch_header>& header) {
        keep_batch();
        for (const extent& rest : std::exchange(leftovers_, {})) wal_.damaged.insert(rest.segment);
        batch_ = found_batch{bytes, header};
        if (!header) return;
        is_foreign_ |= header->term != terms_.term;
        if (bytes.from != (kept_.segment == bytes.segment ? kept_.to : wal_format::header_size))
            wal_.damaged.insert(bytes.segment);
        is_end_open_ |= header->number != wal_.batches + 1;
    }

    void add_record(std::uint64_t segment, std::uint64_t at, const wal_format::record_view& record) {
        const bool continues = batch_ && batch_->bytes.segment == segment && (!batch_->header || at < batch_->bytes.to);
        if (!continues) begin_batch({segment, last_batch_in(segment).to, at}, std::nullopt);
        const wal_format::record_place place{static_cast<std::uint32_t>(at),
                                             static_cast<std::uint32_t>(record.data.size())};
        batch_->bytes.to = std::max(batch_->bytes.to, at + wal_format::record_size(place.length));
        if (const auto base = wal_format::read_base(record)) batch_->base = base;
        else batch_->records.emplace_back(record.index, place);
    }

    bool is_torn() const { return batch_ && !batch_->is_whole() && !is_end_open_ && last() >= terms_.durable; }

    void keep_batch() {
        if (!batch_) return;
        const found_batch batch = *std::exchange(batch_, std::nullopt);
        is_kept_whole_ = batch.is_whole();
        if (!is_kept_whole_) {
            wal_.damaged.insert(batch.bytes.segment);
            is_end_open_ = true;
        }
        for (const auto& [index, place] : batch.records)
            keep_record(index, {static_cast<std::uint32_t>(batch.bytes.segment), place});
        const log_index end = batch.header ? batch.header->first + batch.header->count - 1 : terms_.durable;
        if (!batch.records.empty() && last() == end) is_end_open_ = false;
        if (batch.header) wal_.batches = batch.header->number;
        if (batch.base) base_ = *batch.base;
        kept_ = batch.bytes;
    }

    /// An index may come twice, since the indexes of a lost end are used again. The later record counts.
    void keep_record(log_index index, const record_location& where) {
        if (wal_.index.empty() || index < first_) first_ = index;
        is_foreign_ |= index <= base_.at.index || index > last() + hole_records_max;
        if (is_foreign_) return;
        // A segment that was cut, or zeroed to its end, shows no other sign of damage.
        if (index > last() + 1 && wal_.damaged.lower_bound(kept_.segment) == wal_.damaged.end())
            wal_.damaged.insert(kept_.segment);
        wal_.index.resize(static_cast<std::size_t>(index - first_), {where.segment, {}});
        wal_.index.push_back(where);
    }

    /// Forgets the dropped records, and lists the holes among the others.
    void apply_base() {
        std::vector<log_damage::hole>& holes = wal_.damage.holes;
        const log_index begin = base_.at.index + 1;
        if (first_ > begin) {
            holes.push_back({begin, first_ - 1});
        } else {
            const auto dropped = std::min<std::uint64_t>(begin - first_, wal_.index.size());
            wal_.index.erase(wal_.index.begin(), wal_.index.begin() + static_cast<std::ptrdiff_t>(dropped));
            first_ = begin;
        }
        wal_.first_needed = base_.first_segment;
        for (std::size_t i = 0; i < wal_.index.size(); ++i) {
            if (wal_.index[i].place.offset != 0) continue;
            if (holes.empty() || holes.back().last + 1 != first_ + i) holes.push_back({first_ + i, {}});
            holes.back().last = first_ + i;
        }
    }

    sharing_terms terms_;
    recovered_wal& wal_;
    log_index first_{1};  ///< of wal_.index, in which a lost record has the offset 0
    wal_format::base_record base_;
    std::optional<found_batch> batch_;  ///< the newest, which may be an unfinished write
    extent kept_;                       ///< the batch before it
    std::vector<extent> leftovers_;
    bool is_kept_whole_ = false;
    bool is_end_open_ = false;  ///< no batch has ended in an intact record since the last damage
    bool is_foreign_ = false;
};

}  // namespace lockstep::storage::detail
