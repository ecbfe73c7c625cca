// Takes damaged records out of the logs of their groups, while a shared log runs. Pure.
#pragma once

#include <lockstep/storage/shared_log_heads.hpp>
#include <lockstep/storage/shared_log_index.hpp>
#include <lockstep/storage/shared_log_losses.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace lockstep::storage::detail {

/// A running member relies on the log that it has written. So calls that a repair affects fail until it starts again.
class shared_log_repairs {
public:
    shared_log_repairs(const shared_log_index& index, shared_log_heads& heads) : index_(index), heads_(heads) {}

    /// Returns the groups that have live records in these slots. Call mend() for each, once it is judged.
    std::vector<group_damage> begin(slot_range damaged) {
        std::vector<group_damage> all;
        for (const auto& [group, log] : index_.groups()) {
            const auto lost = entries_in(damaged, group);
            if (!lost) continue;
            log_position end;
            if (!lost->is_empty()) end = {lost->last, heads_.term_at(group, lost->last)};
            all.push_back({group, end});
            awaited_.insert(group);
        }
        return all;
    }

    /// Returns the record that ends the life of the victim's damaged ones. Empty if they have died meanwhile.
    byte_buffer mend(const group_damage& victim, slot_range damaged, const storage_error& why) {
        awaited_.extract(victim.group);
        const auto lost = entries_in(damaged, victim.group);
        if (!lost) return {};
        group_head head = heads_.of(victim.group);
        if (lost->is_empty()) return heads_.write(victim.group, head);
        fence& raised = fences_[victim.group];
        raised.why = why;
        if (victim.is == group_damage::outcome::spared) {
            const log_index base = std::clamp(victim.intact_after.value().index, head.base.index, lost->last);
            head.base = {base, heads_.term_at(victim.group, base)};
            raised.base = base;
        } else {
            head.last = lost->first - 1;
            raised.stops_all = true;
        }
        return heads_.write(victim.group, head);
    }

    /// Null if the group may write, or read from that entry.
    const storage_error* refusal_of(group_id group, std::optional<log_index> read_from = {}) const {
        const auto found = fences_.find(group);
        if (found == fences_.end()) return nullptr;
        const fence& raised = found->second;
        return raised.stops_all || (read_from && *read_from <= raised.base) ? &raised.why : nullptr;
    }
    bool may_be_cut(group_id group) const { return awaited_.contains(group) || refusal_of(group) != nullptr; }
    void forget(group_id group) { fences_.erase(group); }

private:
    struct fence {
        storage_error why;
        log_index base;
        bool stops_all = false;
    };

    /// Leaves out the entries that unanswered writes have dropped.
    std::optional<entry_range> entries_in(slot_range damaged, group_id group) const {
        const group_index* const log = index_.find(group);
        const group_head head = heads_.of(group);
        if (log == nullptr || !heads_.holds(group) || log->head().stamp != head.stamp) return std::nullopt;
        const auto found = log->entries_in(damaged);
        if (!found) return std::nullopt;
        return entry_range{std::max(found->first, head.base.index + 1), std::min(found->last, head.last)};
    }

    const shared_log_index& index_;
    shared_log_heads& heads_;
    std::map<group_id, fence> fences_;
    std::multiset<group_id> awaited_;  ///< the victims that are being judged
};

}  // namespace lockstep::storage::detail
