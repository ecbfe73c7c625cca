// Injects a run's faults on schedule. All faults end at the same time; then nodes are restarted and partitions healed.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/scenario.hpp>
#include <sim/faults/call_faults.hpp>
#include <sim/faults/change_faults.hpp>
#include <sim/faults/directory_faults.hpp>
#include <sim/faults/disk_faults.hpp>
#include <sim/faults/fault.hpp>
#include <sim/faults/fault_log.hpp>
#include <sim/faults/fault_spacing.hpp>
#include <sim/faults/link_faults.hpp>
#include <sim/faults/mount_faults.hpp>
#include <sim/faults/restore_faults.hpp>
#include <sim/faults/struck_faults.hpp>
#include <sim/trace/recorder.hpp>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace lockstep::sim {

/// The number of injected faults of each kind. A fault that finds no target is not counted.
using fault_counts = std::array<std::uint64_t, fault_kind_count>;
inline std::uint64_t count_of(const fault_counts& counts, fault_kind kind) {
    return counts[static_cast<std::size_t>(kind)];
}

/// Lifetime: outlives the events of the world.
class fault_plan {
public:
    fault_plan(world& w, links& l, sim_network& network, message_network* messages, std::vector<machine*> machines,
               std::vector<fault> faults)
        : world_(w), links_(l), network_(network), messages_(messages), machines_(std::move(machines)),
          faults_(std::move(faults)), disks_(w, machines_.size(), spacing_) {}
    fault_plan(const fault_plan&) = delete;
    fault_plan& operator=(const fault_plan&) = delete;

    /// Sets the function that finds the leader, for faults aimed at it. Without a leader, they hit the first machine.
    void set_leader(std::function<node_id()> leader) { leader_ = std::move(leader); }
    /// Sets the function that finds the likely next leader. The fallback is the first machine other than the leader.
    void set_next_leader(std::function<node_id()> next) { next_leader_ = std::move(next); }
    /// Enables faults of the replicated directory.
    void set_directory(directory_faults& directory) { directory_ = &directory; }
    /// Enables faults of the disks mounted below the replicated directory.
    void set_mounts(mount_faults& mounts) { mounts_ = &mounts; }

    /// Enables restores of files and node state from backups.
    void set_restores(restore_faults& restores) {
        restores_ = &restores;
        restores.on_old_state = [this](machine& m) { disks_.replaced(m); };
    }
    /// Enables copies of running nodes. `start_copy` returns whether to count the fault.
    void set_copies(std::function<bool(machine&, bool is_clone)> start_copy) { start_copy_ = std::move(start_copy); }
    /// Enables changes of members. `carry_out` gets the target or no_node, and returns whether to count the fault.
    void set_members(std::function<bool(const fault&, node_id)> carry_out) { members_ = std::move(carry_out); }
    /// Lets `wipe` carry out every wipe, however few undamaged disks remain.
    void set_wipes(std::function<void(machine&, duration down)> wipe) { wipe_ = std::move(wipe); }
    /// Sets the test for whether a node has an undecided proposal.
    void set_proposing(std::function<bool(const machine&)> proposing) { proposing_ = std::move(proposing); }
    /// Sets the function that returns the time until a node's election timeout, or nullopt if it leads or is down.
    void set_election_timers(std::function<std::optional<duration>(const machine&)> left) {
        timer_left_ = std::move(left);
    }

    /// When the faults end, the nodes returned by `who` stay unavailable until bring_back(). They are powered off if
    /// `down`, and otherwise isolated.
    void leave_out(bool down, std::function<std::set<node_id>()> who) {
        left_out_down_ = down;
        leave_out_ = std::move(who);
    }
    void bring_back() {
        for (const node_id id : std::exchange(left_out_, {})) {
            links_.set_apart(id, false);
            log_.mended(id, fault_kind::cut);
            at(id).hold_starts(false);
            revive(at(id));
        }
    }

    /// Appends the faults that strike to `lines`, which must outlive the run. Call before start().
    void write_struck_to(std::vector<fault>& lines) {
        struck_.write_to(&lines);
        for (machine* m : machines_)
            m->set_fault_taps(
                {[this, m](crash_kind how, const pending_call& c) { calls_.note_armed_crash(*m, how, c); },
                 [this, m](crash_kind how) { struck_.crashes_in_loop(*m, how); },
                 [this, m] { struck_.starts(m->id()); }});
    }

    /// Schedules the faults relative to the current time. Skips those due at or after `end`, and those with a cue.
    void start(time_point end) {
        end_ = end;
        spacing_.start(end);
        struck_.start(end);
        for (const fault& f : faults_) {
            watch_steps_for(f);
            const time_point at = world_.now() + f.at;
            if (f.step && f.kind == fault_kind::break_links) deliveries_.await(f, end);
            else if (f.step) calls_.await(f);
            else if (at < end && !f.when)
                world_.schedule(at, trace_kind::fault, nullptr, static_cast<std::uint64_t>(f.kind),
                                [this, &f] { begin_when_allowed(f); });
        }
        world_.schedule(end, trace_kind::fault, nullptr, 0, [this] { stop(); });
    }

    /// Injects `f` in an event of its own. `node` has given its cue, by a message to or from `peer`, or with no_node.
    void strike_on_cue(fault f, node_id node, node_id peer) {
        if (f.kind == fault_kind::reset && f.who.it && peer != no_node) f.from_whom.ids = {peer};
        for (some_nodes* side : {&f.who, &f.from_whom})
            if (std::exchange(side->it, false)) side->ids.insert(node);
        if (world_.now() < end_)
            world_.schedule({}, trace_kind::fault, nullptr, node.value, [this, f] {
                if (is_allowed(f)) begin_line(f);
            });
    }

    call_faults& calls() noexcept { return calls_; }

    fault_counts counts() const {
        fault_counts all = counts_;
        all[static_cast<std::size_t>(fault_kind::fail_calls)] = calls_.failures();
        all[static_cast<std::size_t>(fault_kind::crash_in_calls)] = calls_.crashes();
        all[static_cast<std::size_t>(fault_kind::break_links)] = deliveries_.breaks();
        for (const machine* m : machines_) disk_faults::add_to(all, *m);
        return all;
    }
    const partition_counts& partitions() const noexcept { return partitions_; }
    /// The injector of disk faults, which records the damaged and wiped disks.
    disk_faults& disks() noexcept { return disks_; }
    const fault_atlas& atlas() const noexcept { return disks_.atlas(); }
    bool was_rolled_back(node_id id) const { return restores_ && restores_->was_rolled_back(id); }
    /// Must see the cluster's messages and writes.
    onlooker& at_changes() noexcept { return changes_; }
    /// Must see the starts and ends of the nodes.
    fault_log& log() noexcept { return log_; }
    fault_spacing& spacing() noexcept { return spacing_; }
    time_point end() const noexcept { return end_; }

private:
    void watch_steps_for(const fault& f) {
        if (f.kind == fault_kind::break_links)
            network_.set_link_faults([this](const pending_delivery& d) { return deliveries_.before(d); });
        const bool hits_calls = f.kind == fault_kind::fail_calls || f.kind == fault_kind::crash_in_calls ||
                                (f.kind == fault_kind::crash && f.step);
        const bool awaits_call = f.when == cue_of(cue_moment::rare_call) || f.when == cue_of(cue_moment::call);
        if (hits_calls || awaits_call || struck_.is_on())
            for (machine* m : machines_) calls_.watch(*m, end_);
    }
    /// Only the single hits trouble a node, so they are noted instead of `f`.
    void begin_hitting_steps(const fault& f) {
        for (const node_id id : resolve(f.who == some_nodes{} ? some_nodes{.ids = {}, .others = true} : f.who, {})) {
            if (f.kind == fault_kind::break_links) deliveries_.begin(id, std::min(world_.now() + f.lasts, end_));
            else calls_.begin(f, id);
        }
    }

    /// A fault that chooses its own moments asks at each of them.
    bool is_allowed(const fault& f) const {
        return !upsets_recovery(f.kind) || hits_rare_steps(f.kind) || waits_for_change(f.kind) ||
               std::ranges::all_of(resolve(f.who, {}), [this](node_id id) { return spacing_.allows_fault(at(id)); });
    }
    /// `f` must outlive the run.
    void begin_when_allowed(const fault& f) {
        if (world_.now() >= end_) return;
        if (is_allowed(f)) return begin_line(f);
        world_.after(spacing_.draw_wait(), trace_kind::fault, nullptr, 0, [this, &f] { begin_when_allowed(f); });
    }

    void begin_line(const fault& f) {
        if (struck_.is_on()) write_down(f);
        begin(f);
    }
    /// A fault that waits for a change finds its nodes only then, so it stays as it is.
    void write_down(fault f) {
        for (some_nodes* side : {&f.who, &f.from_whom})
            if (!side->others && !waits_for_change(f.kind)) *side = {.ids = resolve(*side, {})};
        const std::set<node_id> ids = resolve(f.who, f.from_whom);
        std::vector<machine*> targets = machines_;
        std::erase_if(targets, [&](const machine* m) { return !ids.contains(m->id()); });
        struck_.begins(std::move(f), targets);
    }

    void begin(const fault& f) {
        tell_begin(f);
        if (hits_rare_steps(f.kind)) return begin_hitting_steps(f);
        note(f);
        if (f.who.leader || f.from_whom.leader) ++partitions_.at_leader;
        if (f.who.next || f.from_whom.next) ++partitions_.at_next;
        std::uint64_t& count = counts_[static_cast<std::size_t>(f.kind)];
        switch (f.kind) {
            case fault_kind::cut: return cut(f);
            case fault_kind::crash_changing:
            case fault_kind::cut_changing: return changes_.arm(f);
            case fault_kind::reset: count += reset(f); return;
            case fault_kind::cut_frame: count += network_.cut_one_in_frame(anybody(f)); return;
            case fault_kind::stall: count += network_.stall_one(anybody(f), f.lasts); return;
            default: break;
        }
        if (is_of_members(f.kind) && f.who == some_nodes{}) count += members_ && members_(f, no_node);
        for (const node_id id : resolve(f.who, f.from_whom)) {
            const cause_scope own(world_, world_.cause());  // one node's trace records do not cause the next node's
            if (hides_files(f.kind) || f.kind == fault_kind::restore || f.kind == fault_kind::rot_reads)
                spacing_.hinder(at(id), world_.now() + f.lasts);
            if (is_of_disks(f.kind) && !(wipe_ && f.kind == fault_kind::wipe)) disks_.befall(f, at(id), count, end_);
            else if (is_of_members(f.kind)) count += members_ && members_(f, id);
            else count += befall(f, at(id));
        }
    }

    /// A cut troubles its smaller side. A fault without a target troubles all.
    void note(const fault& f) {
        std::set<node_id> hit = resolve(f.who, f.from_whom);
        std::set<node_id> opposite = resolve(f.from_whom, f.who);
        if (!opposite.empty() && opposite.size() < hit.size()) hit = opposite;
        else if (opposite.size() == hit.size()) hit.merge(opposite);
        if (hit.empty()) hit = resolve({.ids = {}, .others = true}, {});
        for (const node_id id : hit) log_.add(id, f.kind, std::min(world_.now() + f.lasts, end_));
    }

    /// Injects a fault that has waited for a change. It also counts as a crash or a cut.
    void strike(fault f) {
        if (world_.now() >= end_) return;
        ++counts_[static_cast<std::size_t>(f.kind)];
        f.from_whom.others = f.kind == fault_kind::cut_changing;
        f.kind = f.kind == fault_kind::cut_changing ? fault_kind::cut : fault_kind::crash;
        f.how = crash_kind::power;
        f.at = world_.now().time_since_epoch();
        if (is_allowed(f)) begin(f);
    }

    /// Injects `f` on one machine. Returns whether to count it as having taken effect.
    bool befall(const fault& f, machine& m) {
        const auto amount = static_cast<std::uint64_t>(std::max<std::int64_t>(f.by, 0));
        switch (f.kind) {
            case fault_kind::crash: return crash(f, m);
            case fault_kind::wipe: wipe_(m, f.lasts); return true;
            case fault_kind::crash_loop:
                if (m.running())
                    m.crash_loop(spacing_.spaces(m) ? 1 : std::max<std::uint64_t>(amount, 1), f.lasts, f.how);
                return true;
            case fault_kind::lose_events:
                if (!m.running()) return false;
                m.system()->kernel_events.lose();
                return true;
            case fault_kind::full: return fill(m, amount, f.lasts);
            case fault_kind::pause:
                m.pause(std::min(f.lasts, end_ - world_.now()));  // resume when the faults end, at the latest
                return m.running();
            case fault_kind::slow: return slow_down(m, std::max<std::uint64_t>(amount, 1), f.lasts);
            case fault_kind::drift:
                m.set_drift(static_cast<std::int32_t>(std::clamp<std::int64_t>(f.by, -drift_max, drift_max)));
                return true;
            case fault_kind::stall_clock: m.stall_clock(std::min(f.lasts, end_ - world_.now())); return true;
            case fault_kind::step_clock: m.step_clock(f.by); return true;
            case fault_kind::campaign: return campaign(m);
            case fault_kind::deny: return directory_ && directory_->deny(m, amount, f.lasts);
            case fault_kind::root_gone:
                return directory_ &&
                       directory_->take_root(m, amount == 0 ? stand_in::nothing : stand_in::empty_directory, f.lasts);
            case fault_kind::remove_control: return directory_ && directory_->remove_control(m);
            case fault_kind::start_copy: return start_copy_ && start_copy_(m, amount == 1);
            case fault_kind::unmount: return mounts_ && mounts_->take(m, amount, f.lasts);
            case fault_kind::cover: return mounts_ && mounts_->cover(m, amount, f.lasts);
            case fault_kind::stop_proposing:
                if (!proposing_) return false;
                m.crash_when(amount, [this, &m] { return proposing_(m); });
                revive_after(m, f.lasts);
                return false;  // counted when the crash happens
            case fault_kind::restore:
                if (restores_ && (amount == 2 || disks_.may_damage(m)))
                    restores_->back_up(m, static_cast<restored>(amount), f.lasts, end_,
                                       counts_[static_cast<std::size_t>(f.kind)]);
                return false;  // counted when the backup is restored
            default: break;
        }
        return false;
    }

    node_id anybody(const fault& f) const {
        return f.who == some_nodes{} ? no_node : *resolve(f.who, f.from_whom).begin();
    }

    bool reset(const fault& f) {
        if (f.from_whom.ids.empty()) return network_.reset_one(anybody(f));
        return network_.reset_between(anybody(f), *f.from_whom.ids.begin());
    }

    bool crash(const fault& f, machine& m) {
        const bool ran = m.running();
        if (ran && f.keeps_nothing) m.disk().doom_unsynced();
        if (f.call != 0) m.crash_at_call(f.call, f.how, f.at_sync ? &is_sync : &is_any);
        else m.crash(f.how);
        revive_after(m, f.lasts);
        return ran && f.call == 0;  // a deferred crash is counted when it happens
    }

    bool campaign(machine& m) {
        const auto left = timer_left_ ? timer_left_(m) : std::nullopt;
        if (left) m.leap_clock(*left);
        return left.has_value();
    }

    bool slow_down(machine& m, std::uint64_t times, duration lasts) {
        m.set_slowness(times);
        time_point& until = slow_until_[m.id()];
        until = std::max(until, world_.now() + lasts);
        world_.schedule(until, trace_kind::fault, nullptr, m.id().value, [this, &m] {
            if (slow_until_[m.id()] > world_.now()) return;
            m.set_slowness(1);
            tell_end("node " + std::to_string(m.id().value) + " is as fast as before");
        });
        return true;
    }

    /// Restarts the machine after `pause`. Keeps waiting while a deferred crash has not happened yet.
    void revive_after(machine& m, duration pause) {
        world_.after(pause, trace_kind::fault, nullptr, m.id().value, [this, &m, pause] {
            if (world_.now() >= end_) return;
            if (m.crash_armed()) revive_after(m, std::max<duration>(pause, std::chrono::milliseconds(5)));
            else if (!m.running()) struck_.revive(m, spacing_.spaces(m));
        });
    }

    void cut(const fault& f) {
        ++counts_[static_cast<std::size_t>(fault_kind::cut)];
        const auto one = resolve(f.who, f.from_whom);
        const auto other = resolve(f.from_whom, f.who);
        std::vector<std::pair<node_id, node_id>> ways;
        for (const node_id a : one)
            for (const node_id b : other) {
                if (a == b) continue;
                ways.emplace_back(a, b);
                if (!f.one_way) ways.emplace_back(b, a);
            }
        for (const auto& [a, b] : ways) links_.set(a, b, false);
        world_.after(f.lasts, trace_kind::fault, nullptr, ways.size(), [this, ways] {
            count_partition();
            for (const auto& [a, b] : ways) links_.set(a, b, true);
            tell_end("the cut is mended");
        });
    }

    /// Counts the shape of the partition that is about to heal. Several cuts that end together count as one partition.
    void count_partition() {
        if (links_.whole() || (partitions_end_ == world_.now() && partitions_end_ != time_point{})) return;
        partitions_end_ = world_.now();
        std::vector<node_id> nodes;
        for (const machine* m : machines_) nodes.push_back(m->id());
        if (const auto shape = shape_of(links_.cut(), nodes)) ++partitions_.of_shape[static_cast<std::size_t>(*shape)];
        else ++partitions_.of_none;
    }

    bool fill(machine& m, std::uint64_t room, duration lasts) {
        m.disk().set_capacity(m.disk().used_bytes() + room);
        time_point& until = full_until_[m.id()];
        until = std::max(until, world_.now() + lasts);
        world_.schedule(until, trace_kind::fault, nullptr, m.id().value, [this, &m] {
            if (full_until_[m.id()] > world_.now()) return;
            m.disk().set_capacity(m.options().disk.capacity_bytes);
            tell_end("the disk of node " + std::to_string(m.id().value) + " has room again");
        });
        return true;
    }

    std::set<node_id> resolve(const some_nodes& who, const some_nodes& opposite) const {
        std::set<node_id> ids = who.ids;
        if (who.leader) ids.insert(leader());
        if (who.next) ids.insert(next_leader());
        if (!who.others) return ids;
        std::set<node_id> not_these = opposite.ids;
        if (opposite.leader) not_these.insert(leader());
        if (opposite.next) not_these.insert(next_leader());
        for (const machine* m : machines_)
            if (!not_these.contains(m->id())) ids.insert(m->id());
        return ids;
    }
    node_id leader() const {
        const node_id known = leader_ ? leader_() : no_node;
        return known == no_node ? machines_.front()->id() : known;
    }
    node_id next_leader() const {
        const node_id known = next_leader_ ? next_leader_() : no_node;
        if (known != no_node) return known;
        return machines_.size() > 1 && machines_.front()->id() == leader() ? machines_[1]->id()
                                                                           : machines_.front()->id();
    }
    machine& at(node_id id) const {
        const auto found =
            std::find_if(machines_.begin(), machines_.end(), [&](const machine* m) { return m->id() == id; });
        LOCKSTEP_ASSERT(found != machines_.end());
        return **found;
    }

    static std::string ids_in_words(const std::set<node_id>& ids) {
        std::string text;
        for (const node_id id : ids) text += (text.empty() ? "" : " ") + std::to_string(id.value);
        return text;
    }
    /// Records the fault in the trace, as the cause of all its effects.
    void tell_begin(const fault& f) {
        trace_recorder* r = world_.recorder();
        if (!r) return;
        trace_values values;
        values.add("fault", std::string(fault_grammars[static_cast<std::size_t>(f.kind)].name));
        values.add("lasts", static_cast<std::uint64_t>(std::max<duration::rep>(f.lasts.count(), 0)));
        const std::set<node_id> hit = resolve(f.who, f.from_whom);
        const std::string one = ids_in_words(hit), other = ids_in_words(resolve(f.from_whom, f.who));
        values.add("nodes", one + (one.empty() || other.empty() ? "" : " ") + other);
        if (f.kind == fault_kind::cut) values.add("sides", one + (f.one_way ? " > " : " | ") + other);
        const std::string spared = damages(f.kind) && !wipe_ ? ids_in_words(disks_.spared_of(hit)) : "";
        if (!spared.empty()) values.add("ignored", spared);
        r->record({}, traced::fault, line_of(f), std::move(values));
    }
    void tell_end(std::string text) {
        if (trace_recorder* r = world_.recorder()) r->record({}, traced::mend, std::move(text));
    }

    /// Ends all faults.
    void stop() {
        tell_end("from now on nothing goes wrong");
        count_partition();
        links_.calm();
        network_.calm();
        if (messages_) messages_->calm();
        if (leave_out_) left_out_ = leave_out_();
        for (machine* m : machines_) {
            if (directory_) directory_->heal(*m);
            if (mounts_) mounts_->heal(*m);
            m->crash_at_call(0, crash_kind::process);
            m->crash_when(0, nullptr);
            m->end_crash_loops();
            m->disk().set_capacity(m->options().disk.capacity_bytes);
            m->set_slowness(1);
            m->options().runtime.stall_one_in = 0;
            m->options().kernel_events = calmed(m->options().kernel_events);
            disks_.calm(*m);
            if (node_system* system = m->system()) {
                system->runtime.stop_stalls();
                system->kernel_events.calm();
            }
            if (!left_out_.contains(m->id())) {
                revive(*m);
            } else if (left_out_down_ && (!m->running() || spacing_.allows_fault(*m))) {
                m->hold_starts(true);  // a restart may already be scheduled
                m->crash(crash_kind::power);
            } else {
                links_.set_apart(m->id(), true);
                log_.add(m->id(), fault_kind::cut, never);
                revive(*m);
            }
        }
    }

    /// Starts the machine. Retries if its crashed process has not been destroyed yet.
    void revive(machine& m) {
        if (!m.in_service() || m.running() || m.start()) return;
        world_.after(std::chrono::milliseconds(1), trace_kind::fault, nullptr, m.id().value, [this, &m] { revive(m); });
    }

    static kernel_event_options calmed(kernel_event_options o) {
        o.dropped_one_in = o.repeated_one_in = o.late_one_in = o.apart_one_in = o.halved_one_in = o.refused_one_in = 0;
        return o;
    }

    world& world_;
    links& links_;
    sim_network& network_;
    message_network* messages_;
    std::vector<machine*> machines_;
    const std::vector<fault> faults_;
    time_point end_{};
    std::function<node_id()> leader_;
    std::function<void(machine&, duration)> wipe_;
    std::function<std::optional<duration>(const machine&)> timer_left_;
    std::function<std::set<node_id>()> leave_out_;
    bool left_out_down_ = false;
    std::set<node_id> left_out_;
    std::function<node_id()> next_leader_;
    std::function<bool(const machine&)> proposing_;
    std::function<bool(const fault&, node_id)> members_;
    std::function<bool(machine&, bool)> start_copy_;
    directory_faults* directory_ = nullptr;
    mount_faults* mounts_ = nullptr;
    restore_faults* restores_ = nullptr;
    std::map<node_id, time_point> full_until_;
    std::map<node_id, time_point> slow_until_;
    fault_spacing spacing_{world_};
    disk_faults disks_;
    fault_log log_{world_};
    struck_faults struck_{world_};
    change_faults changes_{world_, [this](const fault& f) { strike(f); }};
    call_faults calls_{world_, log_, spacing_, struck_, [this](const fault& f) { begin(f); }};
    link_faults deliveries_{world_, log_, struck_};
    fault_counts counts_{};
    partition_counts partitions_;
    time_point partitions_end_{};
};

}  // namespace lockstep::sim
