// Tracks the size of the applied log entries, and finds the index up to which to compact. To save memory, it stores the
// running total only at some entries ("marks").
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <deque>

namespace lockstep {

class log_extent {
public:
    /// `grain` is the distance between marks in bytes. A cut may keep that many bytes more than requested.
    explicit log_extent(std::uint64_t grain = 16 << 10) : grain_(grain) {}

    /// Call when an entry was applied.
    void add(log_index index, std::uint64_t bytes) {
        LOCKSTEP_ASSERT(marks_.empty() || index > marks_.back().index);
        end_ += bytes;
        // The last mark moves to the new entry until it is `grain_` away from the mark before it.
        const std::size_t count = marks_.size();
        const std::uint64_t before = count > 1 ? marks_[count - 2].end : begin_;
        if (count > 0 && marks_.back().end - before < grain_) marks_.back() = {index, end_};
        else marks_.push_back({index, end_});
    }

    /// Total size of the applied log entries that have not been compacted away.
    std::uint64_t bytes() const noexcept { return end_ - begin_; }

    /// The index up to which log entries can be dropped so that about `tail_bytes` remain; 0 if none can be dropped.
    log_index before_tail(std::uint64_t tail_bytes) const noexcept {
        log_index at;
        for (const mark& m : marks_) {
            if (end_ - m.end < tail_bytes) break;
            at = m.index;
        }
        return at;
    }

    /// Call when entries up to `index` were dropped.
    void cut(log_index index) {
        while (!marks_.empty() && marks_.front().index <= index) {
            begin_ = marks_.front().end;
            marks_.pop_front();
        }
    }

    /// Whether the counted entries, if any, lie after `base` and end at `last`.
    bool fits(log_index base, log_index last) const noexcept {
        return marks_.empty() || (marks_.front().index > base && marks_.back().index == last);
    }

private:
    struct mark {
        log_index index;
        std::uint64_t end = 0;  ///< total bytes of all entries up to and including this one
    };

    std::uint64_t grain_;
    std::deque<mark> marks_;  ///< in order of log index
    std::uint64_t begin_ = 0;
    std::uint64_t end_ = 0;
};

}  // namespace lockstep
