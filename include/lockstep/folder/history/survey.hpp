// Reads all records of a history, and decides which old contents are worth keeping, in which order. Pure.
#pragma once

#include <lockstep/folder/history/options.hpp>
#include <lockstep/folder/history/purged_contents.hpp>

#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::history {

/// A content that a record has replaced or removed.
struct old_content {
    enum class span : std::uint8_t { brief, full_minute, full_hour };

    content_hash hash;
    content_hash manifest;  ///< empty if the content is one chunk
    span current_at = span::brief;
    bool removed = false;
    log_index record;  ///< the newest record that needs it
    log_index ended;   ///< the same, but for a gap its first index
};

class survey {
public:
    /// How many more chunks than its largest tree a history may keep. Each takes memory.
    static constexpr std::uint64_t chunks_more_max = 250'000;
    static constexpr std::int64_t no_expiry = std::numeric_limits<std::int64_t>::max();

    /// For the records up to `spared`, a doubted age gives way to the default.
    LOCKSTEP_DECL survey(const options& limits, std::int64_t age_clock_ms, log_index spared = {});

    /// Call with each record, oldest first.
    LOCKSTEP_DECL void add(const stored_record& r);

    /// The contents that are neither too old nor purged. The first is the last to give way.
    LOCKSTEP_DECL std::vector<old_content> take_contents(const purged_contents& purged);

    /// The last record to drop, so that the rest are young enough and take at most `bytes_max`.
    LOCKSTEP_DECL log_index last_to_drop(std::uint64_t bytes_max) const;
    /// When the next record or content will be too old, on the age clock.
    std::int64_t next_expiry_ms() const noexcept { return next_expiry_ms_; }
    /// What it takes to keep the largest tree, after a removal of everything.
    std::uint64_t largest_tree_bytes() const noexcept { return largest_bytes_; }
    std::uint64_t chunks_max() const noexcept { return chunks_more_max + largest_chunks_; }

private:
    LOCKSTEP_DECL std::int64_t age_ms_of(const stored_record& r) const;
    LOCKSTEP_DECL void add_times(const stored_record& r);
    LOCKSTEP_DECL void add_ended(const folder::entry& old, bool removed, const stored_record& r);
    LOCKSTEP_DECL void tidy();

    duration age_;
    log_index spared_;
    std::int64_t now_ms_;
    std::vector<old_content> contents_;

    /// The first records after the last full minute and the last full hour.
    log_index minute_began_, hour_began_;
    /// For each file that was edited since `hour_began_`, the version that its first such edit replaced.
    std::map<entry_id, log_index> first_versions_;
    std::optional<std::int64_t> last_time_ms_;
    log_index too_old_;
    std::int64_t next_expiry_ms_ = no_expiry;
    std::uint64_t bytes_ = 0;
    std::deque<std::pair<log_index, std::uint64_t>> bytes_up_to_;  ///< samples of `bytes_`
    std::uint64_t largest_bytes_ = 0;
    std::uint64_t largest_chunks_ = 0;
};

}  // namespace lockstep::history

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/history/impl/survey.ipp>
#endif
