// Decides how a shared log frees space: which records to read and to copy, which prefix to drop, and when new writes
// must wait. Pure: its owner does the reading and writing.
#pragma once

#include <lockstep/storage/shared_log_index.hpp>
#include <lockstep/storage/shared_log_options.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

/// Some records, and at least the bytes that they take in the inner log.
struct record_count {
    /// The header and the padding of a `wal`, and a line in the summary.
    static constexpr std::uint64_t overhead_bytes = 40 + log_summary::owner_bytes;

    std::size_t count = 0;
    std::uint64_t bytes = 0;

    record_count with(std::size_t size) const noexcept {
        return {count + 1, size == 0 ? bytes : bytes + size + overhead_bytes};
    }
};

/// One step cleans the oldest piece: begin_read(), finish_read(), plan_copies(), take_copies(), batch_written().
/// The piece is then dead. A step adds no dead bytes, so cleaning ends after one pass over the log at the latest.
class shared_log_cleaner {
public:
    shared_log_cleaner(shared_log_index& index, const shared_log_options& options)
        : index_(index), space_(index.space()), options_(options) {}

    /// Call once the records on the disk agree with the index.
    void start() noexcept { is_started_ = true; }

    /// Passes the dead pieces at the beginning of the log. Returns their last slot, if a drop is worth its cost.
    std::optional<log_slot> take_drop() {
        while (is_started_ && space_.has_full_piece() && space_.oldest().live_bytes == 0) {
            const shared_log_space::piece& dead = space_.oldest();
            passed_ = dead.slots.last;
            undropped_bytes_ += dead.bytes;
            owed_bytes_ -= std::min(owed_bytes_, dead.bytes);
            space_.remove_oldest();
        }
        if (!is_too_large()) owed_bytes_ = 0;
        if (undropped_bytes_ <= (is_full_ || is_scarce_ ? 0 : options_.slack_bytes / drops_per_slack))
            return std::nullopt;
        undropped_bytes_ = 0;
        return passed_;
    }

    /// Returns the records to read next, if any.
    std::optional<slot_range> begin_read() {
        if (phase_ != phase::idle || !is_working()) return std::nullopt;
        const slot_range oldest = space_.oldest().slots;
        next_ = std::max(next_, oldest.first);
        LOCKSTEP_ASSERT(next_ <= oldest.last);  // or else a live record was not copied
        phase_ = phase::reading;
        return slot_range{next_, next_ == skipped_ + 1 && skipped_ > passed_ ? next_ : oldest.last};
    }

    /// Returns an error if cleaning cannot go on.
    storage_error finish_read(std::vector<log_record> records, const storage_error& error) {
        phase_ = phase::idle;
        if (next_ <= passed_) return {};  // the piece died during the read, and may be gone
        if (records.empty() && unreadable(next_, error).code == errc::corrupt) {
            damage_ = unreadable(next_, error);
            skipped_ = std::exchange(next_, next_ + 1);
            return {};
        }
        failed_reads_ = records.empty() ? failed_reads_ + 1 : 0;
        if (failed_reads_ == read_attempts_max) return unreadable(next_, error);
        for (log_record& stored : records) {
            if (is_summary(stored)) continue;
            const result<group_record> record = decode_group_record(stored);
            if (!record) return undecodable(slot_of(stored), record.error());
            found_.push_back({*record, std::move(stored.data)});
        }
        next_ = next_ + records.size();
        phase_ = phase::has_records;
        return {};
    }

    /// Tells once that the oldest piece has been copied, but for damaged records. Cleaning waits until they are dead.
    std::optional<damaged_slots> take_damage() {
        if (!awaits_repair() || !damage_.code) return std::nullopt;
        return damaged_slots{space_.oldest().slots, std::exchange(damage_, {})};
    }

    /// Counts the copies that fit into `bytes_max`, or the first if none does. Precondition: no batch is being written.
    /// The index then knows every record before the copies, so no copy can follow the erasure of its group.
    record_count plan_copies(std::uint64_t bytes_max) {
        if (phase_ != phase::has_records || is_stalled_) return {};
        std::erase_if(found_, [this](const found_record& found) { return !index_.is_live(found.record); });
        if (found_.empty()) phase_ = phase::idle;
        record_count copies;
        for (const found_record& found : found_) {
            if (copies.count != 0 && copies.with(found.bytes.size()).bytes > bytes_max) break;
            copies = copies.with(found.bytes.size());
        }
        return copies;
    }
    /// Returns the records that must begin the next batch, unchanged. Call it right after plan_copies().
    std::vector<shared_bytes> take_copies(std::size_t count) {
        std::vector<shared_bytes> copies;
        for (; copies.size() < count; found_.pop_front()) copies.push_back(std::move(found_.front().bytes));
        if (count != 0 && found_.empty()) phase_ = phase::copying;
        return copies;
    }

    /// Call after each durable batch. `new_bytes` leaves out its copies.
    void batch_written(std::uint64_t new_bytes) noexcept {
        if (phase_ == phase::copying) phase_ = phase::idle;
        owed_bytes_ += bytes_per_live_byte * new_bytes;
        is_stalled_ = false;
    }

    /// Whether new records must wait. That keeps the log bounded under any load.
    bool is_behind() const noexcept { return owed_bytes_ > owed_pieces_max * options_.piece_bytes && is_working(); }
    /// Whether cleaning will go on without another write of a group.
    bool is_working() const noexcept {
        return is_started_ && !is_stalled_ && !awaits_repair() && (phase_ != phase::idle || is_due());
    }

    /// The disk has little free space, which the other files of the groups need.
    void set_scarce(bool is_scarce) noexcept { is_scarce_ = is_scarce; }
    /// The log cannot grow, so all dead records must go.
    void set_full(bool full) noexcept {
        is_full_ = full;
        if (full) ++undropped_bytes_;  // the last drop may have ended in the segment that was being written
    }
    bool is_full() const noexcept { return is_full_; }
    /// The copies have found no room. They wait for the next batch, which may have an erasure.
    void stall() noexcept { is_stalled_ = true; }

private:
    /// The size of the log that cleaning aims at. To hold it, cleaning must pass as many bytes for each new byte.
    static constexpr std::uint64_t bytes_per_live_byte = 2;
    static constexpr std::uint64_t owed_pieces_max = 2;
    /// A drop costs a `wal` one sync, and postpones its removal of segments. So drops must be rarer than appends.
    static constexpr std::uint64_t drops_per_slack = 4;
    static constexpr int read_attempts_max = 2;
    /// While space is scarce, cleaning copies up to so many bytes to free one.
    static constexpr std::uint64_t scarce_copies_max = 8;

    enum class phase : std::uint8_t { idle, reading, has_records, copying };
    struct found_record {
        group_record record;
        shared_bytes bytes;
    };

    bool awaits_repair() const noexcept {
        return phase_ == phase::idle && skipped_ > passed_ && next_ > space_.oldest().slots.last;
    }

    bool is_due() const noexcept {
        const std::uint64_t dead = space_.bytes() - space_.live_bytes();
        const bool needs_room = is_full_ || (is_scarce_ && dead >= space_.live_bytes() / scarce_copies_max);
        return is_too_large() || (needs_room && dead >= options_.piece_bytes);
    }
    bool is_too_large() const noexcept {
        const std::uint64_t aim = bytes_per_live_byte * space_.live_bytes();
        return space_.has_full_piece() && space_.bytes() > aim && space_.bytes() - aim > options_.slack_bytes;
    }

    const shared_log_index& index_;
    shared_log_space& space_;
    shared_log_options options_;
    phase phase_ = phase::idle;
    log_slot passed_;   ///< all records up to this one are dead
    log_slot next_;     ///< the first record that was not read yet
    log_slot skipped_;  ///< the last damaged record; the one after it is read alone, since damage comes in runs
    storage_error damage_;
    std::deque<found_record> found_;
    std::uint64_t undropped_bytes_ = 0;  ///< passed since the last drop
    std::uint64_t owed_bytes_ = 0;       ///< to be passed, in return for records that were written during cleaning
    int failed_reads_ = 0;               ///< in a row
    bool is_started_ = false;
    bool is_scarce_ = false;
    bool is_full_ = false;
    bool is_stalled_ = false;
};

}  // namespace lockstep::storage::detail
