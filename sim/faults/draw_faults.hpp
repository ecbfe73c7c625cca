// Generates a run's faults from its seed: their times, targets and durations.
#pragma once

#include <sim/core/world.hpp>
#include <sim/faults/fault.hpp>
#include <sim/network/partition.hpp>

#include <algorithm>
#include <iterator>
#include <limits>
#include <map>
#include <set>
#include <vector>

namespace lockstep::sim {

struct fault_rates {
    /// Mean times between faults of a kind, over all machines; zero: none of that kind.
    duration crash_every = std::chrono::seconds(4);
    duration cut_every = std::chrono::seconds(5);
    duration reset_every = std::chrono::seconds(1);
    duration lose_events_every = std::chrono::seconds(2);
    duration full_every = std::chrono::seconds(30);
    duration cut_frame_every = std::chrono::seconds(2);
    duration stall_every = std::chrono::seconds(4);
    duration crash_loop_every = std::chrono::seconds(30);
    duration pause_every = std::chrono::seconds(8);
    duration slow_every = std::chrono::seconds(15);
    duration drift_every = std::chrono::seconds(15);
    duration stall_clock_every = std::chrono::seconds(15);
    duration step_clock_every = std::chrono::seconds(15);
    duration deny_every = std::chrono::seconds(12);
    duration root_gone_every = std::chrono::seconds(20);
    duration rot_every = std::chrono::seconds(8);
    duration rot_reads_every = std::chrono::seconds(30);
    duration bad_sector_every = std::chrono::seconds(20);
    duration misdirect_every = std::chrono::seconds(20);
    duration fail_write_every = std::chrono::seconds(20);
    duration fail_sync_every = std::chrono::seconds(15);
    duration slow_disk_every = std::chrono::seconds(15);
    duration stall_disk_every = std::chrono::seconds(10);
    duration wipe_every = std::chrono::seconds(40);
    duration older_every = std::chrono::seconds(40);
    duration unmount_every{};
    duration cover_every{};
    duration stop_proposing_every{};
    duration restore_every{};
    duration rot_last_write_every{};
    duration remove_control_every{};
    duration start_copy_every{};
    bool rolls_back = false;  ///< each restore rolls the whole machine back
    duration down_max = std::chrono::seconds(4);
    duration cut_max = std::chrono::seconds(5);
    duration full_max = std::chrono::seconds(8);
    std::int64_t room_max = 40'000;    ///< bytes left on a full disk
    std::uint64_t power_one_in = 2;    ///< odds that a crash is a power failure
    std::uint64_t at_call_one_in = 2;  ///< odds that a crash is deferred to a later file-system call
    std::uint64_t calls_max = 400;
    std::uint64_t aimed_one_in = 0;  ///< odds that a single-machine fault targets the leader or next leader; 0: never
    std::uint64_t all_one_in = 12;   ///< odds that a crash hits all machines; they restart one by one
};

/// Draws faults sorted by time, all before `end`. Each kind has its own generator, so disabling one kind does not
/// change the others.
class fault_drawer {
public:
    fault_drawer(const world& w, std::uint64_t nodes, duration end, fault_rates rates)
        : world_(w), nodes_(nodes), end_(end), rates_(rates) {}

    std::vector<fault> draw() {
        repeat(fault_kind::crash, rates_.crash_every, [this](random_generator& r, duration at) { crash(r, at); });
        repeat(fault_kind::cut, rates_.cut_every, [this](random_generator& r, duration at) { cut(r, at); });
        repeat(fault_kind::reset, rates_.reset_every,
               [this](random_generator&, duration at) { add(at, fault_kind::reset); });
        repeat(fault_kind::lose_events, rates_.lose_events_every,
               [this](random_generator& r, duration at) { add(at, fault_kind::lose_events).who.ids = {any(r)}; });
        const auto simple = [this](fault_kind kind, duration every, duration longest, std::int64_t low,
                                   std::int64_t high) {
            repeat(kind, every, [=, this](random_generator& r, duration at) {
                fault& f = add(at, kind);
                if (!fault_grammars[static_cast<std::size_t>(kind)].anybody) f.who.ids = {any(r)};
                if (longest > duration::zero()) f.lasts = sim::draw(r, std::chrono::milliseconds(10), longest);
                f.by = low + static_cast<std::int64_t>(r.below(static_cast<std::uint64_t>(high - low) + 1));
            });
        };
        using std::chrono::milliseconds, std::chrono::seconds;
        constexpr std::int64_t hour_ns = 3'600'000'000'000;
        simple(fault_kind::full, rates_.full_every, rates_.full_max, 0, rates_.room_max);
        simple(fault_kind::cut_frame, rates_.cut_frame_every, {}, 0, 0);
        simple(fault_kind::stall, rates_.stall_every, seconds(8), 0, 0);
        simple(fault_kind::crash_loop, rates_.crash_loop_every, milliseconds(300), 2, 8);
        simple(fault_kind::pause, rates_.pause_every, seconds(5), 0, 0);
        simple(fault_kind::slow, rates_.slow_every, seconds(5), 2, 30);
        simple(fault_kind::drift, rates_.drift_every, {}, -50'000, 50'000);
        simple(fault_kind::stall_clock, rates_.stall_clock_every, seconds(3), 0, 0);
        simple(fault_kind::step_clock, rates_.step_clock_every, {}, -hour_ns, hour_ns);
        simple(fault_kind::deny, rates_.deny_every, seconds(6), 0, 1000);
        simple(fault_kind::root_gone, rates_.root_gone_every, seconds(4), 0, 1);
        take_aim();
        const std::set<node_id> unlucky = some_disks();
        const auto damage = [&](fault_kind kind, duration every, duration longest, std::int64_t low,
                                std::int64_t high) {
            const std::size_t before = faults_.size();
            simple(kind, every, longest, low, high);
            aim(before, unlucky);
        };
        constexpr std::int64_t anything = std::numeric_limits<std::int64_t>::max() - 1;
        damage(fault_kind::rot, rates_.rot_every, {}, 1, anything);
        damage(fault_kind::rot_reads, rates_.rot_reads_every, seconds(4), 2, 200);
        damage(fault_kind::bad_sector, rates_.bad_sector_every, {}, 1, anything);
        damage(fault_kind::misdirect, rates_.misdirect_every, {}, 1, anything);
        damage(fault_kind::wipe, rates_.wipe_every, seconds(4), 0, 0);
        simple(fault_kind::fail_write, rates_.fail_write_every, {}, 1, 200);
        simple(fault_kind::fail_sync, rates_.fail_sync_every, {}, 1, 60);
        simple(fault_kind::slow_disk, rates_.slow_disk_every, seconds(5), 2, 50);
        simple(fault_kind::stall_disk, rates_.stall_disk_every, seconds(6), 0, 0);
        simple(fault_kind::older, rates_.older_every, seconds(4), 0, 0);
        simple(fault_kind::unmount, rates_.unmount_every, seconds(8), 0, 1000);
        simple(fault_kind::cover, rates_.cover_every, seconds(6), 0, 1000);
        simple(fault_kind::stop_proposing, rates_.stop_proposing_every, seconds(2), 1, 40);
        // Never restore only the files: the node would hold the unexplained removals until an operator decides.
        damage(fault_kind::restore, rates_.restore_every, seconds(8), 0, 1);
        damage(fault_kind::rot_last_write, rates_.rot_last_write_every, seconds(2), 1, anything);
        simple(fault_kind::remove_control, rates_.remove_control_every, {}, 0, 0);
        simple(fault_kind::start_copy, rates_.start_copy_every, {}, 0, 1);
        if (rates_.rolls_back) make_rollbacks();
        order_by_time(faults_);
        return std::move(faults_);
    }

private:
    /// Calls `f` for successive times before `end_`, at random intervals that average `mean`.
    template <class F>
    void repeat(fault_kind kind, duration mean, F f) {
        if (mean <= duration::zero()) return;
        random_generator random = world_.fork("faults", static_cast<std::uint64_t>(kind));
        for (duration at = sim::draw(random, duration(1), 2 * mean); at < end_;
             at += sim::draw(random, duration(1), 2 * mean))
            f(random, at);
    }

    fault& add(duration at, fault_kind kind) {
        fault& f = faults_.emplace_back();
        f.at = at;
        f.kind = kind;
        return f;
    }
    node_id any(random_generator& random) const { return node_id(1 + random.below(nodes_)); }

    /// Retargets some faults at the leader or next leader. A separate generator keeps their other parameters unchanged.
    void take_aim() {
        if (rates_.aimed_one_in == 0) return;
        random_generator random = world_.fork("roles");
        for (fault& f : faults_) {
            const bool now = random.one_in(rates_.aimed_one_in), next = random.one_in(2);
            if (!now) continue;
            if (f.kind == fault_kind::cut) {
                if (f.who.leader) f.who.leader = !next, f.who.next = next;
                if (f.from_whom.leader) f.from_whom.leader = !next, f.from_whom.next = next;
            } else if (f.who.ids.size() == 1) {
                f.who = {};
                (next ? f.who.next : f.who.leader) = true;
            }
        }
    }

    /// Most nodes restart just after their image is made, and get time to open a session by which peers know better.
    void make_rollbacks() {
        using std::chrono::milliseconds;
        constexpr std::int64_t image = 3;  // restored::image
        random_generator random = world_.fork("rollbacks");
        std::vector<fault> restarts;
        for (fault& f : faults_) {
            if (f.kind != fault_kind::restore) continue;
            f.by = image;
            f.lasts = f.lasts / 2 + milliseconds(3000);
            if (random.one_in(4)) continue;
            fault& restart = restarts.emplace_back();
            restart.at = f.at;
            restart.who = f.who;
            restart.lasts = milliseconds(10);
        }
        faults_.append_range(restarts);
    }

    /// Picks a few disks to receive most of the damage. The fault_atlas would refuse most evenly spread damage.
    std::set<node_id> some_disks() const {
        random_generator random = world_.fork("unlucky disks");
        std::set<node_id> unlucky{any(random)};
        while (unlucky.size() < (nodes_ - 1) / 2) unlucky.insert(any(random));
        return unlucky;
    }
    void aim(std::size_t from, const std::set<node_id>& unlucky) {
        for (; from < faults_.size(); ++from) {
            random_generator random = world_.fork("aim", static_cast<std::uint64_t>(faults_[from].at.count()));
            if (random.one_in(8)) continue;
            faults_[from].who.ids = {
                *std::next(unlucky.begin(), static_cast<std::ptrdiff_t>(random.below(unlucky.size())))};
        }
    }

    void crash(random_generator& random, duration at) {
        const bool all = random.one_in(rates_.all_one_in);
        const crash_kind how = random.one_in(rates_.power_one_in) ? crash_kind::power : crash_kind::process;
        const node_id one = any(random);
        for (std::uint64_t id = 1; id <= nodes_; ++id) {
            if (!all && node_id(id) != one) continue;
            fault& f = add(at, fault_kind::crash);
            f.who.ids = {node_id(id)};
            f.how = how;
            if (random.one_in(rates_.at_call_one_in)) f.call = random.between(1, rates_.calls_max);
            // A power failure during a sync tears the unsynced writes.
            f.at_sync = f.call != 0 && how == crash_kind::power &&
                        world_.fork("at a sync", static_cast<std::uint64_t>(at.count()) + id).one_in(2);
            if (f.at_sync) f.call = 1 + f.call / 20;
            f.lasts = sim::draw(random, std::chrono::milliseconds(5), rates_.down_max);
        }
    }

    /// Adds a partition unless one is still active. It isolates the leader or has one of the shapes in partition.hpp.
    void cut(random_generator& random, duration at) {
        if (at < whole_again_) return;
        const duration lasts = sim::draw(random, std::chrono::milliseconds(50), rates_.cut_max);
        whole_again_ = at + lasts;
        if (random.one_in(4)) {
            fault& f = add(at, fault_kind::cut);
            const std::uint64_t how = random.below(4);
            f.one_way = how >= 2;
            (how == 3 ? f.from_whom : f.who).leader = true;
            (how == 3 ? f.who : f.from_whom).others = true;
            f.lasts = lasts;
            return;
        }
        std::vector<node_id> nodes;
        for (std::uint64_t id = 1; id <= nodes_; ++id) nodes.push_back(node_id(id));
        const auto kind = static_cast<partition_kind>(random.below(partition_kind_count));
        // Add a one-way cut for each sender that cannot reach some of the nodes.
        std::map<node_id, std::set<node_id>> unheard_by;
        for (const auto& [from, to] : partition(kind, nodes, any(random), random)) unheard_by[from].insert(to);
        for (const auto& [from, to] : unheard_by) {
            fault& f = add(at, fault_kind::cut);
            f.one_way = true;
            f.who.ids = {from};
            f.from_whom.ids = to;
            f.lasts = lasts;
        }
    }

    const world& world_;
    std::uint64_t nodes_;
    duration end_;
    fault_rates rates_;
    std::vector<fault> faults_;
    duration whole_again_{};
};

}  // namespace lockstep::sim
