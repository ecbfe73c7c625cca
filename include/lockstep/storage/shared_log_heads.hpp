// Turns the calls of groups into records of a shared log. Pure. Unlike the index, it includes unanswered writes.
#pragma once

#include <lockstep/storage/shared_log_format.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

class shared_log_heads {
public:
    void restore(group_id group, const group_head& head, std::vector<log_run> runs) {
        groups_[group] = {head, std::move(runs)};
    }

    std::vector<group_id> groups() const {
        std::vector<group_id> all;
        for (const auto& [group, log] : groups_) all.push_back(group);
        return all;
    }
    bool holds(group_id group) const { return groups_.contains(group); }
    void set_stamp(group_id group, std::uint64_t stamp) { unwritten_[group].stamp = stamp; }
    group_head of(group_id group) const {
        if (const auto found = groups_.find(group); found != groups_.end()) return found->second.head;
        return unwritten_.contains(group) ? unwritten_.at(group) : group_head{};
    }
    /// Precondition: the index is that of the group's base, or of one of its entries.
    term term_at(group_id group, log_index index) const { return groups_.at(group).term_at(index); }

    // --- each returns the record to write ---

    byte_buffer append(group_id group, const log_batch& batch) {
        group_head head = of(group);
        head.term = batch.term;
        head.voted_for = batch.voted_for;
        if (!batch.records.empty()) {
            const log_index first = batch.records.front().index;
            LOCKSTEP_ASSERT(first > head.base.index && first <= head.last + 1);
            head.last = batch.records.back().index;
            LOCKSTEP_ASSERT(head.last + 1 == first + batch.records.size());
            LOCKSTEP_ASSERT(head.last - head.base.index <= group_entries_max);
        }
        return write(group, head, batch.records);
    }

    byte_buffer write(group_id group, const group_head& head, std::span<const log_record> entries = {}) {
        unwritten_.erase(group);
        group_terms& log = groups_[group];
        const log_index kept = head.last - entries.size();
        log.head = head;
        log.keep_through(kept);
        for (const log_record& entry : entries)
            if (log.runs.empty() || log.runs.back().term != entry.term) log.runs.push_back({entry.index, entry.term});
        return encode_group_record(group_record_kind::write, group, head, log.term_at(kept), entries);
    }

    byte_buffer erase(group_id group) {
        groups_.erase(group);
        unwritten_.erase(group);
        return encode_group_record(group_record_kind::erasure, group, {}, {});
    }

private:
    struct group_terms {
        group_head head;
        std::vector<log_run> runs;  ///< the first may begin before the base

        std::vector<log_run>::const_iterator run_of(log_index index) const {
            return std::ranges::upper_bound(runs, index, {}, &log_run::first) - 1;
        }
        term term_at(log_index index) const { return index == head.base.index ? head.base.term : run_of(index)->term; }
        void keep_through(log_index last) {
            if (last == head.base.index) return runs.clear();
            runs.erase(run_of(last) + 1, runs.end());
            runs.erase(runs.begin(), run_of(head.base.index + 1));
        }
    };

    std::map<group_id, group_terms> groups_;
    std::map<group_id, group_head> unwritten_;  ///< groups that have only a stamp
};

}  // namespace lockstep::storage::detail
