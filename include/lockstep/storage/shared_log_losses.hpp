// Decides which groups may have had their newest record among the lost ones of a shared log. Pure. It never looks at
// damaged bytes: a lost record that no summary covers may be that of any group.
#pragma once

#include <lockstep/storage/inner_log.hpp>
#include <lockstep/storage/shared_log_summary.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace lockstep::storage::detail {

/// A group whose log is not whole.
struct group_damage {
    /// The owner of the log decides, since only it knows the group's other files.
    enum class outcome : std::uint8_t {
        spared,  ///< its snapshot has the damaged entries. It keeps the log after them
        lost,    ///< it will not vote, and that is durable. It keeps the log before the damage
        gone,    ///< its other files were erased. Its log is erased too
    };

    group_id group;
    /// The log after this position, the term and the vote are intact. Empty if they may not be.
    std::optional<log_position> intact_after{};
    /// The stamp of its remaining records, if their erasure may be among the lost ones.
    std::optional<std::uint64_t> doubted_stamp{};
    outcome is = outcome::lost;
};

class shared_log_losses {
public:
    shared_log_losses() = default;
    /// `known` is a summary of the whole log, of any age.
    shared_log_losses(const log_damage& damage, const log_summary& known)
        : known_end_(known.slots.last), has_any_(damage.has_lost_end || !damage.holes.empty()),
          is_end_unknown_(damage.has_lost_end && !known.is_final) {
        for (const auto& [first, last] : damage.holes) {
            holes_.emplace(log_slot(last.value), log_slot(first.value));
            if (last.value > known_end_.value)
                uncovered_.emplace(log_slot(last.value), std::max(log_slot(first.value), known_end_ + 1));
        }
        take(known);
        for (const auto& [group, serial] : newest_) known_groups_.insert(group);
    }

    void take(const log_summary& summary) {
        if (!has_any_) return;
        for (const auto& [group, serial] : summary.owners) newest_[group] = std::max(newest_[group], serial);
        auto hole = uncovered_.lower_bound(summary.slots.first);
        while (hole != uncovered_.end() && hole->first <= summary.slots.last)
            hole = hole->second >= summary.slots.first ? uncovered_.erase(hole) : std::next(hole);
    }

    bool has_any() const noexcept { return has_any_; }
    bool has_hole_before(log_slot slot) const { return !holes_.empty() && holes_.begin()->second < slot; }

    /// The first slots of `wanted` that have no hole among them. Ends before it begins if there are none.
    slot_range readable(slot_range wanted) const {
        for (auto hole = holes_.lower_bound(wanted.first); hole != holes_.end(); ++hole) {
            if (hole->second > wanted.first) return {wanted.first, hole->second - 1};
            wanted.first = hole->first + 1;
        }
        return wanted;
    }

    /// The highest serial that a summary has for each group.
    const std::map<group_id, log_slot>& named() const noexcept { return newest_; }

    /// `found` is the group's intact record with the highest serial.
    bool may_lack_newest(const group_record& found) const {
        if (!has_any_) return false;
        if (is_end_unknown_ || uncovered_.upper_bound(found.serial) != uncovered_.end()) return true;
        if (newest_.contains(found.group) && newest_.at(found.group) > found.serial) return true;
        const bool was_erased = found.serial <= known_end_ && !known_groups_.contains(found.group);
        return was_erased && found.kind != group_record_kind::erasure;
    }

private:
    std::map<log_slot, log_slot> holes_;      ///< the first slot of each, by its last
    std::map<log_slot, log_slot> uncovered_;  ///< likewise, for those whose owners are unknown
    std::map<group_id, log_slot> newest_;
    std::set<group_id> known_groups_;  ///< those that existed at known_end_
    log_slot known_end_;
    bool has_any_ = false;
    bool is_end_unknown_ = false;
};

}  // namespace lockstep::storage::detail
