// Counts the bytes of a shared log, and the live ones among them. Pure. It counts by pieces of adjacent records, so a
// dead piece can be dropped without being read.
#pragma once

#include <lockstep/storage/shared_log_format.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>

namespace lockstep::storage::detail {

class shared_log_space {
public:
    struct piece {
        slot_range slots;
        std::uint64_t bytes = 0;
        std::uint64_t live_bytes = 0;
    };

    explicit shared_log_space(std::uint64_t piece_bytes) : piece_bytes_(piece_bytes) {}

    /// Adds the next durable record. It counts as dead until hold() is called. No piece spans lost records.
    void add(stored_place record) {
        if (pieces_.empty() || is_full(pieces_.back()) || record.slot != last_ + 1)
            pieces_.push_back({{record.slot, record.slot}});
        pieces_.back().slots.last = last_ = record.slot;
        pieces_.back().bytes += record.bytes;
        bytes_ += record.bytes;
    }
    /// A summary counts like the headers of the inner log: cleaning writes new ones, so it cannot free their bytes.
    void add_summary(log_slot slot) { add({slot, 0}); }
    void hold(stored_place record) {
        piece_of(record.slot).live_bytes += record.bytes;
        live_bytes_ += record.bytes;
    }
    void release(stored_place record) {
        piece& around = piece_of(record.slot);
        LOCKSTEP_ASSERT(around.live_bytes >= record.bytes);
        around.live_bytes -= record.bytes;
        live_bytes_ -= record.bytes;
    }

    /// Whether the oldest piece is complete. No copy of its records can then fall into it.
    bool has_full_piece() const noexcept {
        return pieces_.size() > 1 || (!pieces_.empty() && is_full(pieces_.front()));
    }
    /// Precondition of both: has_full_piece().
    const piece& oldest() const noexcept { return pieces_.front(); }
    void remove_oldest() noexcept {
        bytes_ -= pieces_.front().bytes;
        pieces_.pop_front();
    }

    std::uint64_t bytes() const noexcept { return bytes_; }
    std::uint64_t live_bytes() const noexcept { return live_bytes_; }
    /// Of the pieces that begin at or before `slot`.
    std::uint64_t live_bytes_through(log_slot slot) const noexcept {
        std::uint64_t sum = 0;
        for (auto p = pieces_.begin(); p != pieces_.end() && p->slots.first <= slot; ++p) sum += p->live_bytes;
        return sum;
    }
    log_slot last() const noexcept { return last_; }

private:
    bool is_full(const piece& p) const noexcept { return p.bytes >= piece_bytes_; }

    piece& piece_of(log_slot slot) {
        const auto found = std::ranges::partition_point(pieces_, [&](const piece& p) { return p.slots.last < slot; });
        LOCKSTEP_ASSERT(found != pieces_.end() && found->slots.first <= slot);
        return *found;
    }

    std::uint64_t piece_bytes_;
    std::deque<piece> pieces_;
    log_slot last_;
    std::uint64_t bytes_ = 0;
    std::uint64_t live_bytes_ = 0;
};

}  // namespace lockstep::storage::detail
