// Injects disk faults within the limits of the fault_atlas, and records which nodes they affected.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/computer/older_log.hpp>
#include <sim/disk/last_write.hpp>
#include <sim/faults/fault.hpp>
#include <sim/faults/fault_atlas.hpp>
#include <sim/faults/fault_spacing.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class disk_faults {
public:
    disk_faults(world& w, std::uint64_t voters, const fault_spacing& spacing)
        : world_(w), spacing_(spacing), atlas_(voters) {}
    disk_faults(const disk_faults&) = delete;
    disk_faults& operator=(const disk_faults&) = delete;

    /// Sets a callback that runs before a node's state is wiped. It returns false to postpone the wipe.
    void set_wiping(std::function<bool(machine&)> wiping) { wiping_ = std::move(wiping); }
    /// Sets a callback that runs after a node's state was wiped, before the node starts again.
    void set_wiped(std::function<void(machine&)> wiped) { on_wiped_ = std::move(wiped); }
    /// Sets a callback that runs before a node's log loses its last write.
    void set_losing_write(std::function<void(machine&)> losing) { on_losing_write_ = std::move(losing); }
    /// Tells the atlas who may vote, in a cluster whose members can change.
    void set_voters(std::function<voter_bounds()> voters) { atlas_.set_voters(std::move(voters)); }
    /// Sets the test for whether the cluster is founded. No disk is damaged earlier, because founding happens once and
    /// needs every disk.
    void set_founded(std::function<bool()> founded) { founded_ = std::move(founded); }

    /// Injects `f`, and increments `count` if it has an effect. Faults triggered by a later call are counted by
    /// add_to() instead. Starts nothing at or after `end`. Precondition: is_of_disks(f.kind).
    void befall(const fault& f, machine& m, std::uint64_t& count, time_point end) {
        end_ = end;
        const auto amount = static_cast<std::uint64_t>(std::max<std::int64_t>(f.by, 1));
        if (damages(f.kind) && m.options().state.empty()) return;  // the state directory is unknown
        if (damages(f.kind) && !may_damage(m)) return;
        switch (f.kind) {
            case fault_kind::rot: count += m.damage().rot(amount); return;
            case fault_kind::bad_sector: count += m.damage().spoil_sector(amount); return;
            case fault_kind::misdirect: return m.damage().misdirect(amount);
            case fault_kind::rot_reads:
                m.damage().rot_reads(amount);
                return until(m, f, [](machine& x) { x.damage().rot_reads(0); });
            case fault_kind::fail_write: return m.fail_at_call(amount, errc::io_error, &is_write);
            case fault_kind::fail_sync: return m.fail_at_call(amount, errc::io_error, &is_sync);
            case fault_kind::slow_disk:
                ++count;
                m.set_disk_slowness(amount);
                return until(m, f, [](machine& x) { x.set_disk_slowness(1); });
            case fault_kind::stall_disk: ++count; return m.stall_disk(f.lasts);
            case fault_kind::wipe:
                m.crash(crash_kind::process);
                return later(f.lasts, m, [this, &count](machine& x) {
                    if (world_.now() < end_) wipe(x, &count);
                });
            case fault_kind::older:
                m.crash(crash_kind::process);
                return later(f.lasts, m, [this, &count](machine& x) { make_older(x, count); });
            case fault_kind::rot_last_write: return stop_at_rest(m, amount, f.lasts, count);
            default: return;
        }
    }

    /// Whether the node's state may be damaged. If so, marks the node as damaged.
    bool may_damage(const machine& m) { return !(founded_ && !founded_()) && atlas_.take(m.id()); }
    /// Those of `nodes` for which may_damage() would return false, if it were called for each in turn.
    std::set<node_id> spared_of(const std::set<node_id>& nodes) const {
        if (founded_ && !founded_()) return nodes;
        fault_atlas trial = atlas_;
        std::set<node_id> spared;
        for (const node_id id : nodes)
            if (!trial.take(id)) spared.insert(id);
        return spared;
    }
    /// Records that the node's state was replaced, which counts as a wipe. Precondition: may_damage() returned true.
    void replaced(const machine& m) {
        atlas_.wiped(m.id());
        ++wiped_;
    }

    /// Stops the node, wipes its state and restarts it. Waits until the process is destroyed and the set_wiping()
    /// callback agrees. Precondition: the atlas lists the node as damaged.
    void wipe(machine& m, std::uint64_t* count = nullptr) {
        LOCKSTEP_ASSERT(atlas_.is_damaged(m.id()));
        m.crash(crash_kind::process);
        if (!m.is_down() || (wiping_ && !wiping_(m)))
            return later(std::chrono::milliseconds(50), m, [this, count](machine& x) { wipe(x, count); });
        m.wipe(m.options().state);
        atlas_.wiped(m.id());
        ++wiped_;
        if (count) ++*count;
        if (on_wiped_) on_wiped_(m);
        m.start();
    }

    /// Stops injecting faults. Existing damage remains.
    void calm(machine& m) {
        m.damage().calm();
        m.fail_at_call(0, errc::io_error);
        m.set_disk_slowness(1);
        m.end_disk_stall();
    }

    /// Adds the faults that were armed first and triggered by a later file-system call.
    template <class Counts>
    static void add_to(Counts& counts, const machine& m) {
        const auto add = [&](fault_kind kind, std::uint64_t n) { counts[static_cast<std::size_t>(kind)] += n; };
        add(fault_kind::crash, m.counts().armed_crashes);
        add(fault_kind::stop_proposing, m.counts().awaited_crashes);
        add(fault_kind::misdirect, m.damage().counts().astray_writes);
        add(fault_kind::rot_reads, m.damage().counts().rotten_reads);
        add(fault_kind::fail_write, m.counts().failed_writes);
        add(fault_kind::fail_sync, m.counts().failed_syncs);
    }

    const fault_atlas& atlas() const noexcept { return atlas_; }
    /// The number of states wiped by a fault, or because a node refused to start.
    std::uint64_t wiped() const noexcept { return wiped_; }

private:
    template <class F>
    void later(duration delay, machine& m, F f) {
        world_.after(delay, trace_kind::fault, nullptr, m.id().value, [&m, f] { f(m); });
    }

    /// Calls `end` when the fault expires. Overlapping faults of one kind end together, at the latest expiry.
    void until(machine& m, const fault& f, void (*end)(machine&)) {
        time_point& last = until_[{m.id(), f.kind}];
        last = std::max(last, world_.now() + f.lasts);
        world_.schedule(last, trace_kind::fault, nullptr, m.id().value, [this, &m, kind = f.kind, end] {
            if (until_[{m.id(), kind}] <= world_.now()) end(m);
        });
    }

    void make_older(machine& m, std::uint64_t& count) {
        if (m.running() || !m.in_service() || world_.now() >= end_)
            return;  // already restarted, or the faults are over
        count += make_log_older(m.disk(), m.options().state + "/wal");
        if (!m.start()) later(std::chrono::milliseconds(5), m, [this, &count](machine& x) { make_older(x, count); });
    }

    void stop_at_rest(machine& m, std::uint64_t pick, duration down, std::uint64_t& count) {
        if (world_.now() >= end_) return;
        if (!m.running() || !spacing_.allows_fault(m) || !noted_last_write(m.disk(), m.options().state))
            return later(std::chrono::milliseconds(50), m,
                         [this, pick, down, &count](machine& x) { stop_at_rest(x, pick, down, count); });
        m.crash(crash_kind::process);
        later(down, m, [this, pick, &count](machine& x) { rot_last_write(x, pick, count); });
    }

    /// The checkers' image of the log must end before the batch, so the flip changes the content itself.
    void rot_last_write(machine& m, std::uint64_t pick, std::uint64_t& count) {
        if (m.running() || !m.in_service() || world_.now() >= end_) return;
        if (const auto last = m.is_down() ? noted_last_write(m.disk(), m.options().state) : std::nullopt) {
            if (on_losing_write_) on_losing_write_(m);
            random_generator random(mix64(pick));
            const std::uint64_t at = last->offset + random.below(last->bytes);
            last->segment->content[static_cast<std::size_t>(at)] ^= std::byte{1} << random.below(8);
            m.has_lost_writes();
            replaced(m);
            ++count;
        }
        if (!m.start())
            later(std::chrono::milliseconds(5), m,
                  [this, pick, &count](machine& x) { rot_last_write(x, pick, count); });
    }

    world& world_;
    const fault_spacing& spacing_;
    fault_atlas atlas_;
    time_point end_{};
    std::function<bool(machine&)> wiping_;
    std::function<void(machine&)> on_wiped_;
    std::function<void(machine&)> on_losing_write_;
    std::function<bool()> founded_;
    std::map<std::pair<node_id, fault_kind>, time_point> until_;
    std::uint64_t wiped_ = 0;
};

}  // namespace lockstep::sim
