// Builds the index of a shared log from its records. Pure. Copies have changed the order of the records, so serials
// decide. The rules: docs/internals/formats/shared_log.md.
#pragma once

#include <lockstep/storage/shared_log_format.hpp>
#include <lockstep/storage/shared_log_index.hpp>
#include <lockstep/storage/shared_log_losses.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

/// Call take() for all records in their order, then restore_group() until is_done(), then mend() for each victim.
class shared_log_recovery {
public:
    explicit shared_log_recovery(shared_log_index& index) : index_(index) {}

    shared_log_losses& losses() noexcept { return losses_; }
    /// The slot of the last summary.
    log_slot last_summary() const noexcept { return last_summary_; }

    storage_error take(const log_record& stored) {
        if (is_summary(stored)) return take_summary(stored);
        const result<group_record> record = decode_group_record(stored);
        if (!record) return undecodable(slot_of(stored), record.error());
        index_.space().add(record->place);
        found_group& group = groups_[record->group];
        if (record->serial >= group.newest.serial) {
            // The entries of an erased group must not fill a hole in the log of a later one with its id.
            if (record->kind == group_record_kind::erasure || record->head.stamp != group.newest.head.stamp)
                group.runs.clear();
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
        const group_record& newest = found.newest;
        seen_.push_back(newest.group);
        const bool may_lack_head = losses_.may_lack_newest(newest);
        if (newest.kind == group_record_kind::erasure) {
            if (may_lack_head) victims_.push_back({newest.group});
            return {};
        }

        const group_remains remains{newest, current_runs(newest.head, std::move(found.runs))};
        const std::vector<std::size_t> breaks = breaks_in(remains);
        if (breaks.empty() && !may_lack_head) {
            restore(newest, remains.runs);
            return {};
        }
        const log_position end = remains.run(breaks.empty() ? 0 : breaks.back()).before();
        if (!losses_.has_any())
            return {errc::corrupt, "the shared log lacks entry " + std::to_string(end.index.value) + " of group " +
                                       std::to_string(newest.group.value)};
        victims_.push_back({newest.group});
        if (may_lack_head) victims_.back().doubted_stamp = newest.head.stamp;
        else if (end.term != unknown_term) victims_.back().intact_after = end;
        damaged_.emplace(newest.group, remains);
        return {};
    }

    /// The groups that are not restored, since they may have lost records.
    std::vector<group_damage> victims() const {
        std::vector<group_damage> all = victims_;
        for (const auto& [group, serial] : losses_.named())
            if (!std::ranges::binary_search(seen_, group)) all.push_back({group});
        return all;
    }

    /// Restores the part of its log that the victim keeps, if any. Its new head must be written before any cleaning.
    void mend(const group_damage& victim) {
        const auto found = damaged_.extract(victim.group);
        if (!found) return;
        const std::vector<std::size_t> breaks = breaks_in(found.mapped());
        group_record newest = found.mapped().newest;
        std::span<const found_run> kept = found.mapped().runs;
        if (victim.is == group_damage::outcome::spared) {
            kept = kept.subspan(breaks.back());
            newest.head.base = victim.intact_after.value();
        } else if (!breaks.empty()) {
            kept = kept.first(breaks.front());
            newest.head.last = kept.empty() ? newest.head.base.index : kept.back().last();
        }
        restore(newest, kept);
    }

private:
    /// Consecutive entries of one record that have the same term.
    struct found_run {
        log_slot serial;
        log_slot slot;
        log_index first;
        lockstep::term term;
        lockstep::term previous;  ///< of the entry before the first
        std::uint32_t bytes = 0;  ///< of the whole record
        std::uint32_t count = 0;

        log_index last() const noexcept { return first + count - 1; }
        log_position before() const noexcept { return {first - 1, previous}; }
    };
    struct found_group {
        group_record newest;  ///< the last copy of the record with the highest serial, without its entries
        std::deque<found_run> runs;
    };
    struct group_remains {
        group_record newest;
        std::vector<found_run> runs;  ///< the winners, in ascending order

        /// The head counts as an empty run after the last.
        found_run run(std::size_t i) const {
            if (i < runs.size()) return runs[i];
            const term last = newest.count == 0 || runs.empty() ? newest.previous : runs.back().term;
            return {newest.serial, newest.place.slot, newest.head.last + 1, newest.head.term, last};
        }
    };

    storage_error take_summary(const log_record& stored) {
        const result<log_summary> summary = decode_summary(stored.data.view());
        if (!summary) return undecodable(slot_of(stored), summary.error());
        last_summary_ = slot_of(stored);
        index_.space().add_summary(last_summary_);
        losses_.take(*summary);
        return {};
    }

    void restore(const group_record& newest, std::span<const found_run> runs) {
        group_index& group = index_.find_or_add(newest.group);
        group.set_head(newest);
        for (const found_run& run : runs) group.add_entries({run.first, run.term}, {{run.slot, run.bytes}, run.last()});
    }

    /// The runs that do not continue the log before them.
    std::vector<std::size_t> breaks_in(const group_remains& remains) const {
        std::vector<std::size_t> breaks;
        const log_position base = remains.newest.head.base;
        found_run earlier{{}, {}, base.index + 1, base.term, {}};
        for (std::size_t i = 0; i <= remains.runs.size(); ++i) {
            if (!continues(earlier, remains.run(i))) breaks.push_back(i);
            earlier = remains.run(i);
        }
        return breaks;
    }

    /// Replaced entries can fill the place of a lost record. Their term reveals them, as it does in Raft.
    bool continues(const found_run& earlier, const found_run& later) const {
        if (earlier.last() + 1 != later.first) return false;
        if (!losses_.has_any()) return true;
        if (later.previous != unknown_term) return later.previous == earlier.term;
        if (earlier.count == 0 || earlier.term == later.term) return true;
        // Version 1: all records between the two must still be there.
        return earlier.serial == earlier.slot && !losses_.has_hole_before(later.serial);
    }

    static void add_runs(const group_record& record, std::deque<found_run>& runs) {
        record.for_each_entry([&](const group_entry& entry) {
            const term previous = entry.index == record.first() ? record.previous : runs.back().term;
            if (entry.index == record.first() || entry.term != previous)
                runs.push_back(
                    {record.serial, record.place.slot, entry.index, entry.term, previous, record.place.bytes});
            ++runs.back().count;
        });
    }

    /// For each index within the head, the highest serial wins. Returns the winners in ascending order.
    static std::vector<found_run> current_runs(const group_head& head, std::deque<found_run> runs) {
        std::ranges::sort(runs, [](const found_run& a, const found_run& b) {
            return std::tie(a.serial, a.slot, a.first) > std::tie(b.serial, b.slot, b.first);
        });
        std::vector<found_run> current;
        log_index wanted = head.last;
        for (found_run run : runs) {
            if (run.first > wanted) continue;
            const log_index last = std::min(wanted, run.last());
            if (last <= head.base.index) break;
            if (run.first <= head.base.index) run.previous = run.term;
            run.first = std::max(run.first, head.base.index + 1);
            run.count = static_cast<std::uint32_t>(last - run.first + 1);
            current.push_back(run);
            wanted = run.first - 1;
        }
        std::ranges::reverse(current);
        return current;
    }

    shared_log_index& index_;
    std::map<group_id, found_group> groups_;
    shared_log_losses losses_;
    log_slot last_summary_;
    std::vector<group_id> seen_;  ///< in ascending order
    std::vector<group_damage> victims_;
    std::map<group_id, group_remains> damaged_;
};

}  // namespace lockstep::storage::detail
