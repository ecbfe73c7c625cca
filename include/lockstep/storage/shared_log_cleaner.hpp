// Decides how a shared log frees space: which records to read and to copy, which prefix to drop, and when new writes
// must wait. Pure: its owner does the reading and writing.
#pragma once

#include <lockstep/storage/shared_log_index.hpp>
#include <lockstep/storage/shared_log_options.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

/// One step cleans the oldest piece: begin_read(), finish_read(), take_copies(), batch_written(). The piece is then
/// dead. A step adds no dead bytes, so cleaning ends after one pass over the log at the latest.
class shared_log_cleaner {
public:
    shared_log_cleaner(shared_log_index& index, const shared_log_options& options)
        : index_(index), space_(index.space()), options_(options) {}

    /// Passes the dead pieces at the beginning of the log. Returns their last slot, if a drop is worth its cost.
    std::optional<log_slot> take_drop() {
        while (space_.has_full_piece() && space_.oldest().live_bytes == 0) {
            const shared_log_space::piece& dead = space_.oldest();
            passed_ = dead.slots.last;
            undropped_bytes_ += dead.bytes;
            owed_bytes_ -= std::min(owed_bytes_, dead.bytes);
            space_.remove_oldest();
        }
        if (!is_due()) owed_bytes_ = 0;
        if (undropped_bytes_ <= options_.slack_bytes / drops_per_slack) return std::nullopt;
        undropped_bytes_ = 0;
        return passed_;
    }

    /// Returns the records to read next, if any.
    std::optional<slot_range> begin_read() {
        if (phase_ != phase::idle || !is_due()) return std::nullopt;
        const slot_range oldest = space_.oldest().slots;
        next_ = std::max(next_, oldest.first);
        LOCKSTEP_ASSERT(next_ <= oldest.last);  // or else a live record was not copied
        phase_ = phase::reading;
        return slot_range{next_, oldest.last};
    }

    /// Returns an error if cleaning cannot go on.
    storage_error finish_read(std::vector<log_record> records, const storage_error& error) {
        phase_ = phase::idle;
        if (next_ <= passed_) return {};  // the piece died during the read, and may be gone
        failed_reads_ = records.empty() ? failed_reads_ + 1 : 0;
        if (failed_reads_ == read_attempts_max) return unreadable(next_, error);
        for (log_record& stored : records) {
            const result<group_record> record = decode_group_record(stored);
            if (!record) return undecodable(slot_of(stored), record.error());
            found_.push_back({*record, std::move(stored.data)});
        }
        next_ = next_ + records.size();
        phase_ = phase::has_records;
        return {};
    }

    /// Returns the records that must begin the next batch, unchanged. Precondition: no batch is being written. The
    /// index then knows every record before the copies, so no copy can follow the erasure of its group.
    std::vector<shared_bytes> take_copies() {
        if (phase_ != phase::has_records) return {};
        std::vector<shared_bytes> copies;
        for (found_record& found : std::exchange(found_, {}))
            if (index_.is_live(found.record)) copies.push_back(std::move(found.bytes));
        phase_ = copies.empty() ? phase::idle : phase::copying;
        return copies;
    }

    /// Call after each durable batch. `new_bytes` leaves out its copies.
    void batch_written(std::uint64_t new_bytes) noexcept {
        if (phase_ == phase::copying) phase_ = phase::idle;
        owed_bytes_ += bytes_per_live_byte * new_bytes;
    }

    /// Whether new records must wait. That keeps the log bounded under any load.
    bool is_behind() const noexcept { return owed_bytes_ > owed_pieces_max * options_.piece_bytes; }

private:
    /// The size of the log that cleaning aims at. To hold it, cleaning must pass as many bytes for each new byte.
    static constexpr std::uint64_t bytes_per_live_byte = 2;
    static constexpr std::uint64_t owed_pieces_max = 2;
    /// A drop costs a `wal` one sync, and postpones its removal of segments. So drops must be rarer than appends.
    static constexpr std::uint64_t drops_per_slack = 4;
    static constexpr int read_attempts_max = 2;

    enum class phase : std::uint8_t { idle, reading, has_records, copying };
    struct found_record {
        group_record record;
        shared_bytes bytes;
    };

    bool is_due() const noexcept {
        const std::uint64_t aim = bytes_per_live_byte * space_.live_bytes();
        return space_.has_full_piece() && space_.bytes() > aim && space_.bytes() - aim > options_.slack_bytes;
    }

    const shared_log_index& index_;
    shared_log_space& space_;
    shared_log_options options_;
    phase phase_ = phase::idle;
    log_slot passed_;  ///< all records up to this one are dead
    log_slot next_;    ///< the first record that was not read yet
    std::vector<found_record> found_;
    std::uint64_t undropped_bytes_ = 0;  ///< passed since the last drop
    std::uint64_t owed_bytes_ = 0;       ///< to be passed, in return for records that were written during cleaning
    int failed_reads_ = 0;               ///< in a row
};

}  // namespace lockstep::storage::detail
