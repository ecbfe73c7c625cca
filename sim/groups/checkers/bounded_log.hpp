// Checks that the files of a shared log stay within a multiple of the records that its groups need. So no idle, stopped
// or erased group pins old segments.
// Source: docs/internals/formats/shared_log.md; raft-engine #193.
#pragma once

#include <sim/core/world.hpp>

#include <lockstep/storage/shared_log_format.hpp>
#include <lockstep/storage/shared_log_options.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

namespace lockstep::sim {

/// The log of one host, across all restarts. It counts the needed bytes from the calls of the groups.
class bounded_log {
public:
    bounded_log(world& w, node_id host, const storage::shared_log_options& options, std::uint64_t segment_bytes)
        : world_(w), host_(host), slack_bytes_(2 * options.slack_bytes + 5 * options.piece_bytes),
          segment_bytes_(segment_bytes) {}

    void appended(group_id group, const log_batch& batch) {
        group_records& records = groups_[group];
        if (batch.records.empty()) return;
        std::uint64_t& bytes = records.bytes[batch.records.back().index];
        bytes += storage::detail::group_record_header_bytes + summary_bytes;
        for (const log_record& r : batch.records) bytes += storage::detail::group_entry_header_bytes + r.data.size();
        peak_bytes_ = std::max(peak_bytes_, needed_bytes());
    }
    /// After a drop, a reset or a recovery.
    void set_base(group_id group, log_index base) { groups_[group].base = base; }
    void erased(group_id group) { groups_.erase(group); }

    /// Under load, the log may hold twice the most bytes that were ever needed, and the copies of one pass.
    void check(std::uint64_t file_bytes) { compare(file_bytes, 3 * peak_bytes_); }
    bool is_cleaned(std::uint64_t file_bytes) const { return file_bytes <= limit_for(2 * needed_bytes()); }
    /// Call once cleaning has had time to finish.
    void check_at_rest(std::uint64_t file_bytes) { compare(file_bytes, 2 * needed_bytes()); }

private:
    /// A record that is alone in its batch has a summary to itself.
    static constexpr std::uint64_t summary_bytes = 34;
    /// The inner log adds headers to its records, batches and segments.
    static constexpr std::uint64_t file_bytes_per_byte = 2;
    /// The oldest and the newest are partly used, one is prepared, and one is kept for reuse. The reserve
    /// for a full disk takes two more, and two pieces.
    static constexpr std::uint64_t spare_segments = 6;

    struct group_records {
        std::map<log_index, std::uint64_t> bytes;  ///< by the last index of a record; includes truncated records
        log_index base;
    };

    std::uint64_t needed_bytes() const {
        std::uint64_t sum = groups_.size() * storage::detail::group_record_header_bytes;
        for (const auto& [group, records] : groups_)
            for (auto r = records.bytes.upper_bound(records.base); r != records.bytes.end(); ++r) sum += r->second;
        return sum;
    }

    std::uint64_t limit_for(std::uint64_t record_bytes) const {
        return file_bytes_per_byte * (record_bytes + slack_bytes_) + spare_segments * segment_bytes_;
    }

    void compare(std::uint64_t file_bytes, std::uint64_t record_bytes) {
        world_.judged(checker_id::bounded_log);
        const std::uint64_t limit = limit_for(record_bytes);
        if (file_bytes <= limit) return;
        world_.fail(exit_class::correctness, "the log of host " + std::to_string(host_.value) + " takes " +
                                                 std::to_string(file_bytes) + " bytes, and its limit is " +
                                                 std::to_string(limit));
    }

    world& world_;
    node_id host_;
    std::uint64_t slack_bytes_;
    std::uint64_t segment_bytes_;
    std::map<group_id, group_records> groups_;
    std::uint64_t peak_bytes_ = 0;
};

}  // namespace lockstep::sim
