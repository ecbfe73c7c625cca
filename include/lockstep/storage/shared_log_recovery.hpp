// Builds the index of a shared log from its records. Pure. Copies have changed the order of the records, so serials
// decide. The rules: docs/formats/shared_log.md.
#pragma once

#include <lockstep/storage/shared_log_format.hpp>
#include <lockstep/storage/shared_log_index.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

/// Call take() for all records in their order, then restore_group() until is_done().
class shared_log_recovery {
public:
    explicit shared_log_recovery(shared_log_index& index) : index_(index) {}

    storage_error take(const log_record& stored) {
        const result<group_record> record = decode_group_record(stored);
        if (!record) return undecodable(slot_of(stored), record.error());
        index_.space().add(record->place);
        found_group& group = groups_[record->group];
        if (record->serial >= group.newest.serial) {
            group.newest = *record;
            group.newest.entries = {};
        }
        add_runs(*record, group.runs);
        // This only saves memory: no later head can need entries that an earlier one has dropped.
        while (!group.runs.empty() && group.runs.front().last() <= group.newest.head.base.index) group.runs.pop_front();
        return {};
    }

    bool is_done() const noexcept { return groups_.empty(); }

    storage_error restore_group() {
        found_group found = std::move(groups_.begin()->second);
        groups_.erase(groups_.begin());
        if (found.newest.kind == group_record_kind::erasure) return {};

        const group_head& head = found.newest.head;
        std::vector<found_run> current = current_runs(head, std::move(found.runs));
        const log_index lacking = current.empty() ? head.last : current.back().first - 1;
        if (lacking > head.base.index)
            return {errc::corrupt, "the shared log lacks entry " + std::to_string(lacking.value) + " of group " +
                                       std::to_string(found.newest.group.value)};

        group_index& group = index_.find_or_add(found.newest.group);
        group.set_head(found.newest);
        std::ranges::reverse(current);
        for (const found_run& run : current)
            group.add_entries({run.first, run.term}, {{run.slot, run.bytes}, run.last()});
        return {};
    }

private:
    /// Consecutive entries of one record that have the same term.
    struct found_run {
        log_slot serial;
        log_slot slot;
        log_index first;
        lockstep::term term;
        std::uint32_t bytes = 0;  ///< of the whole record
        std::uint32_t count = 0;

        log_index last() const noexcept { return first + count - 1; }
    };
    struct found_group {
        group_record newest;  ///< the last copy of the record with the highest serial, without its entries
        std::deque<found_run> runs;
    };

    static void add_runs(const group_record& record, std::deque<found_run>& runs) {
        record.for_each_entry([&](const group_entry& entry) {
            if (entry.index == record.first() || entry.term != runs.back().term)
                runs.push_back({record.serial, record.place.slot, entry.index, entry.term, record.place.bytes});
            ++runs.back().count;
        });
    }

    /// For each index within the head, the highest serial wins. Returns the winners from the last index downwards, as
    /// far as the base or a gap.
    static std::vector<found_run> current_runs(const group_head& head, std::deque<found_run> runs) {
        std::ranges::sort(runs, [](const found_run& a, const found_run& b) {
            return std::tie(a.serial, a.slot, a.first) > std::tie(b.serial, b.slot, b.first);
        });
        std::vector<found_run> current;
        log_index wanted = head.last;
        for (found_run run : runs) {
            if (run.first > wanted) continue;
            if (wanted == head.base.index || run.last() < wanted) break;
            run.first = std::max(run.first, head.base.index + 1);
            run.count = static_cast<std::uint32_t>(wanted - run.first + 1);
            current.push_back(run);
            wanted = run.first - 1;
        }
        return current;
    }

    shared_log_index& index_;
    std::map<group_id, found_group> groups_;
};

}  // namespace lockstep::storage::detail
