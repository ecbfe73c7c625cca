// What one machine has recorded in its history, and what its restarts, its disk and its clock may have cost it.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/faults/fault_log.hpp>

#include <lockstep/folder/history/segment.hpp>

#include <map>
#include <set>

namespace lockstep::sim {

/// Must live until the disk's last change.
class history_faults final : public disk_observer {
public:
    history_faults(const world& w, machine& box, const fault_log& faults) : world_(w), box_(box), faults_(faults) {
        box.disk().add_observer(*this);
    }
    history_faults(const history_faults&) = delete;
    history_faults& operator=(const history_faults&) = delete;

    /// Call when the first node applies an entry.
    void committed(log_index index) {
        newest_ = index;
        clocks_[index] = {box_.clock().now() + added_by_starts_, steps_};
        after_event();
    }
    /// The records up to `log_base` survive a crash.
    void applied(log_index index, log_index log_base) {
        recorded_.insert(index);
        applied_ = index;
        durable_ = std::max(durable_, log_base);
        is_starting_ = false;
    }
    void started() {
        const bool is_replaced = std::exchange(wipes_, box_.counts().wiped) != box_.counts().wiped;
        if (is_replaced || may_lack_records_) durable_ = {};
        recorded_.erase(recorded_.upper_bound(durable_), recorded_.end());
        forget_prepared_gap();
        is_starting_ = true;
        // A node measures its downtime from a file's timestamp, and a power failure can bring back an older one.
        added_by_starts_ += duration(box_.options().disk.stamp_grain_ns) + tick_max;
        if (is_replaced || power_losses_ != box_.disk().power_losses())
            added_by_starts_ += box_.clock().now().time_since_epoch() + steps_;
        power_losses_ = box_.disk().power_losses();
    }
    void after_event() {
        const duration offset(box_.clock().options().offset_ns);
        steps_ += std::max(offset - offset_, duration::zero());
        offset_ = offset;
        if (is_starting_) steps_at_start_ = steps_;
        if (!was_full_within(room_noticed_within)) return;
        if (was_full_within(tick_max)) {
            may_lack_records_ = true;
            has_written_ = false;
        }
        for (log_index i = std::max(applied_, full_up_to_) + 1; i <= newest_; ++i) got_when_full_.insert(i);
        full_up_to_ = newest_;
    }

    /// The entries that the node has applied, without those whose records a fault may have taken.
    const std::set<log_index>& recorded() const noexcept { return recorded_; }
    /// How old the node may think an entry is. A step of its clock counts only at a start, as downtime.
    duration age_of(log_index index) const {
        const reading& then = clocks_.at(index);
        const duration stepped = std::max(steps_at_start_ - then.steps, duration::zero());
        return box_.clock().now() + added_by_starts_ - then.time + stepped + tick_max;
    }
    /// Whether the disk was full when a version arrived, or after it had ended.
    bool lacked_room_for(log_index began, log_index ended) const {
        return got_when_full_.contains(began) || ended <= full_up_to_;
    }

    void changed(const disk_inode& directory, event_kind, bool, std::uint32_t, std::string_view) override {
        if (directory.name == "history") has_written_ = true;
    }
    void synced(const disk_inode& inode) override {
        if (inode.name == "history" && has_written_ && !was_full_within(tick_max)) may_lack_records_ = false;
    }

private:
    static constexpr duration tick_max = std::chrono::milliseconds(20);

    struct reading {
        time_point time;
        duration steps;
    };

    /// A node may apply entries while it fetches a snapshot. If it ends during the installation, the gap includes them.
    void forget_prepared_gap() {
        const inode_ptr file = box_.disk().find(box_.options().state + "/history/gap");
        const auto gap = file ? history::segment::open(file->content) : std::nullopt;
        if (!gap || !gap->head().gap_from) return;
        recorded_.erase(recorded_.upper_bound(*gap->head().gap_from), recorded_.upper_bound(gap->head().gap_to));
    }

    bool was_full_within(duration time) const {
        return faults_.troubles(box_.id(), world_.now() - time, {fault_kind::full});
    }

    const world& world_;
    machine& box_;
    const fault_log& faults_;
    std::set<log_index> recorded_, got_when_full_;
    log_index newest_, applied_, durable_, full_up_to_;
    std::map<log_index, reading> clocks_;  ///< when each entry was committed
    duration offset_{box_.clock().options().offset_ns};
    duration steps_{};  ///< the sum of the wall clock's forward steps
    duration steps_at_start_{}, added_by_starts_{};
    std::uint64_t wipes_ = 0, power_losses_ = 0;
    bool is_starting_ = true;
    /// A full disk may have taken a snapshot, but not the records that lead back from it.
    bool may_lack_records_ = false;
    bool has_written_ = false;  ///< since the disk was full; a sync of the whole volume proves nothing without that
};

}  // namespace lockstep::sim
