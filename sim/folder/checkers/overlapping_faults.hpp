// Tells whether two faults of one node overlap: the second has struck before the node had recovered from the first.
// The manual then allows a needless conflict copy, and that an uncommitted file or an empty directory returns.
// Source: docs/guarantees.md, "What is promised".
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace lockstep::sim {

/// Must live until the disk's last change.
class overlapping_faults final : public disk_observer {
public:
    overlapping_faults(const world& w, sim_disk& disk) : world_(w), disk_(disk) { disk.add_observer(*this); }
    overlapping_faults(const overlapping_faults&) = delete;
    overlapping_faults& operator=(const overlapping_faults&) = delete;

    /// Call for each process of the node. The end of the one before counts as a fault, and so does each power failure.
    void started() {
        const std::uint64_t failures = disk_.power_losses() - std::exchange(power_losses_, disk_.power_losses());
        if (std::exchange(has_run_, true)) add(std::max<std::uint64_t>(failures, 1));
        recovered_at_ = never;
    }
    /// Call for each attempt to recover. A part of the directory that the node cannot see then is a fault.
    void recovers() {
        bool is_blind = has_denied(*disk_.root());
        disk_.for_each_hidden([&is_blind](const disk_inode&) { is_blind = true; });
        if (is_blind) add(1);
        recovered_at_ = world_.now() + recovered_within;
    }
    void barrier_passed() { recovered_at_ = std::min(recovered_at_, world_.now()); }

    /// The answer holds until the next fault, since a hidden disk or a large file may be read much later.
    bool overlap() const noexcept { return faults_ > 1; }

private:
    static constexpr duration recovered_within = std::chrono::seconds(5);

    void changed(const disk_inode&, event_kind, bool, std::uint32_t, std::string_view) override {}
    void sync_failed(const disk_inode&) override {
        add(1);
        recovered_at_ = never;  // only the next start can recover
    }

    void add(std::uint64_t faults) { faults_ = (recovered_at_ <= world_.now() ? 0 : faults_) + faults; }
    bool has_denied(const disk_inode& inode) const {
        return disk_.denies(inode) ||
               std::ranges::any_of(inode.entries, [this](const auto& entry) { return has_denied(*entry.second); });
    }

    const world& world_;
    const sim_disk& disk_;
    std::uint64_t faults_ = 0;  ///< in the latest series
    std::uint64_t power_losses_ = 0;
    time_point recovered_at_{};
    bool has_run_ = false;
};

}  // namespace lockstep::sim
