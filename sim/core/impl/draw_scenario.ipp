#pragma once

#include <sim/core/scenario.hpp>
#include <sim/faults/draw_budgets.hpp>
#include <sim/faults/draw_changes.hpp>
#include <sim/faults/draw_roles.hpp>
#include <sim/faults/draw_spacing.hpp>
#include <sim/faults/slow_links.hpp>
#include <sim/folder/rendezvous/draw_rendezvous.hpp>
#include <sim/folder/users/rotting_files.hpp>
#include <sim/folder/users/unattended_node.hpp>
#include <sim/groups/draw_groups.hpp>
#include <sim/user_machine/draw_machine_changes.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <iterator>

namespace lockstep::sim {
namespace detail {

// A source that includes slow_links.hpp first reaches this file before the definition.
inline void draw_slow_links(const world& w, scenario& s);

/// Draws the few sizes that vary in every run. Small limits are reached often, so they expose more bugs.
inline void draw_sizes(random_generator& random, tunables& t) {
    t.messages = random.one_in(3);
    t.kernel_events.queue_max = random.one_in(2) ? 64 : 4096;
    t.kernel_events.fails_to_start = random.one_in(16);
    if (!random.one_in(2)) {
        t.node.inline_max = 150;
        t.node.cuts = {32, 128, 512};
        t.node.piece_bytes = 1024;
    }
    if (!random.one_in(3)) {
        t.node.log_bytes_max = 6 << 10;
        t.node.log_tail_bytes = 1 << 10;
        t.node.pack_bytes = 4 << 10;
        t.node.collect_after_bytes = 8 << 10;
    }
}

/// Draws a value in [low, high]. Its distance from a bound is roughly log-uniform.
template <class T>
T draw_between(random_generator& random, T low, T high) {
    const auto span = static_cast<std::uint64_t>(high - low);
    const std::uint64_t bits = random.below(static_cast<std::uint64_t>(std::bit_width(span)) + 1);
    const std::uint64_t most = bits >= 64 ? span : std::min(span, (std::uint64_t{1} << bits) - 1);
    const std::uint64_t step = random.between(0, most);
    return random.one_in(4) ? static_cast<T>(high - static_cast<T>(step)) : static_cast<T>(low + static_cast<T>(step));
}
inline duration draw_between(random_generator& random, duration low, duration high) {
    return duration(draw_between(random, low.count(), high.count()));
}
inline bool draw_between(random_generator& random, bool, bool) { return random.one_in(2); }

/// Returns the requested number of nodes, or else three, the fewest that tolerate a failure. Some swarm runs draw
/// another number; a ring of majorities, for example, needs four nodes.
inline std::uint64_t draw_nodes(const world& w, const drawing& how) {
    constexpr std::uint64_t others[] = {1, 2, 4, 5, 5, 7};
    random_generator random = w.fork("nodes");
    if (how.nodes) return *how.nodes;
    if (how.workload == workload_kind::groups) return random.one_in(4) ? random.between(1, 5) : 4;  // a move needs four
    return (how.swarm || how.workload == workload_kind::machine) && random.one_in(4)
               ? others[random.below(std::size(others))]
               : 3;
}

/// Draws optional kinds of edits, and the actors that run in addition to each machine's user.
inline void draw_users(const world& w, const drawing& how, std::uint64_t nodes, tunables& t) {
    if (w.fork("trees").one_in(2)) t.user.trees_one_in = 3;
    if (w.fork("rewrites").one_in(3)) t.user.rewrites_one_in = 2;
    if (random_generator random = w.fork("barriers"); random.one_in(3))
        t.barrier_pause_max = duration(random.between(200'000'000, 10'000'000'000));
    if (!how.swarm) return;
    t.user.closes_directories = w.fork("closed directories").one_in(3);
    if (random_generator random = w.fork("lock users"); random.one_in(4)) t.lock_users = random.between(2, nodes + 2);
    t.ignores = w.fork("ignore rules").one_in(4);
    // The trees of a run are small, so only tiny batches show work that must fit into one.
    if (random_generator random = w.fork("tiny batches"); random.one_in(5))
        t.node.batch_actions_max = random.between(2, 3);
    random_generator random = w.fork("users");
    if (random.one_in(3)) t.user.logs = random.between(1, nodes);
    if (random.one_in(3)) t.races_one_in = random.between(20, 400);
}

/// Disables periodic rescans in half of the plain runs. Without silent event loss, nodes must detect every change from
/// events alone, and a rescan would hide a missed change.
inline void draw_passes(const world& w, const drawing& how, tunables& t) {
    if (!how.swarm && w.fork("passes").one_in(2)) t.node.rescan_interval = duration::zero();
}

/// Whether this tunable is drawn by a dedicated function instead of draw_tunables().
inline bool is_drawn_apart(std::string_view name) {
    constexpr std::string_view apart[] = {"mounts",
                                          "savers",
                                          "lock-users",
                                          "lock-work",
                                          "lock-start",
                                          "lock-ttl",
                                          "preferred-leader",
                                          "rival-leader",
                                          "coarse-disks",
                                          "disks-without-exchange",
                                          "stamp-grain",
                                          "closed-directories",
                                          "listed-chunks",
                                          "disks-without-case",
                                          "capitals",
                                          "state-apart",
                                          "invitation-lifetime",
                                          "sessions-max",
                                          "lost-answers",
                                          "on-loop",
                                          "machine-flaw",
                                          "machine-has-time",
                                          "machine-on-disk",
                                          "rewinds",
                                          "learners",
                                          "readers",
                                          "parts",
                                          "witnesses",
                                          "takers",
                                          "lies",
                                          "history",
                                          "history-segment",
                                          "erases",
                                          "ignores",
                                          "feed",
                                          "inspects",
                                          "spaced-faults",
                                          "overlapping-faults",
                                          "barrier-paths",
                                          "thin-min",
                                          "no-spares",
                                          "few-spares",
                                          "spare-max",
                                          "refill-after",
                                          "draft-kept-for",
                                          "check-every",
                                          "disks-without-clones",
                                          "state-disk",
                                          "many-files",
                                          "commit-within",
                                          "arrive-within",
                                          "arrive-in-order",
                                          "single-copies",
                                          "slow-lane",
                                          "close-time",
                                          "call-time",
                                          "unstamped-disks",
                                          "owners",
                                          "owners-by-number",
                                          "xattrs",
                                          "hide-conflicts",
                                          "late-accounts",
                                          "accounts-vanish-after",
                                          "slow-lookups",
                                          "refusing-disks",
                                          "disks-without-xattrs",
                                          "behind-firewall",
                                          "behind-proxy",
                                          "certificates",
                                          "gone-reports",
                                          "false-gone-one-in",
                                          "failover-within",
                                          "round-trip"};
    return name.starts_with("host-") || std::ranges::find(apart, name) != std::end(apart);
}

/// Most runs keep a history, in segments so small that there are several.
inline void draw_history(const world& w, const drawing& how, tunables& t) {
    random_generator random = w.fork("history");
    if (how.workload != workload_kind::folder || random.one_in(4)) return;
    t.node.history.enabled = true;
    t.node.history.segment_bytes = draw_between<std::uint64_t>(random, 2 << 10, 64 << 10);
    t.erases = how.swarm && random.one_in(3);
    t.feed = how.swarm && w.fork("feed").one_in(3);
}

/// Lowers a threshold between two code paths in some runs, so that small contents exercise both paths.
inline void draw_limits(const world& w, tunables& t) {
    if (random_generator random = w.fork("limits"); random.one_in(3))
        t.node.cuts.listed_max = static_cast<std::uint32_t>(random.between(1, 8));
    if (random_generator random = w.fork("many files"); random.one_in(3)) t.many_files = random.between(1, 3);
    if (random_generator random = w.fork("rests"); random.one_in(2))
        t.node.rest_after = std::chrono::seconds(random.between(1, 4));
}

/// Draws a random subset of the tunables. Each stays unchanged in most runs, so runs vary different ones.
inline void draw_tunables(const world& w, random_generator& random, tunables& t) {
    const std::uint64_t rarity = random.between(2, 12);
    std::uint64_t number = 0;
    for_each_tunable(t, [&](std::string_view name, auto& value, auto low, auto high) {
        random_generator own = w.fork("tunable", ++number);
        if (name == "no-kernel-events" || is_drawn_apart(name) || !own.one_in(rarity))
            return;  // drawn elsewhere, or not varied in this run
        value = draw_between(own, low, high);
    });
}

inline auto disk_rates(fault_rates& rates) {
    return std::array{&rates.rot_every,        &rates.rot_reads_every, &rates.bad_sector_every, &rates.misdirect_every,
                      &rates.fail_write_every, &rates.fail_sync_every, &rates.slow_disk_every,  &rates.stall_disk_every,
                      &rates.wipe_every,       &rates.older_every};
}

/// Estimates the time per entry replicated to a follower under the in-flight limits. It bounds the edit rate, so that
/// the backlog can drain in time after the faults end.
inline duration time_of_an_entry(const tunables& t) {
    constexpr std::size_t entry_bytes = 150;
    const raft::options& raft = t.node.raft;
    const std::size_t a_message =
        std::clamp<std::size_t>(raft.append_bytes_max / entry_bytes, 1, raft.append_entries_max);
    const std::size_t messages =
        std::clamp<std::size_t>(raft.inflight_bytes_max / entry_bytes, 1, raft.inflight_messages_max);
    return 2 * t.links.delay_max / static_cast<std::int64_t>(a_message * messages);
}

/// Disables each kind of disk fault in half of the runs. All kinds together would soon destroy a node's whole state.
inline void draw_disk_rates(const world& w, fault_rates& rates) {
    random_generator random = w.fork("rates of disk faults");
    for (duration* every : disk_rates(rates)) {
        if (random.one_in(2)) *every = duration::zero();
        else if (random.one_in(4)) *every /= 4;
    }
}

/// Disables each kind of fault in some runs, and makes it much more frequent in others.
inline void draw_rates(const world& w, random_generator& random, fault_rates& rates) {
    for (duration* every : {&rates.crash_every, &rates.cut_every, &rates.reset_every, &rates.lose_events_every,
                            &rates.full_every, &rates.cut_frame_every, &rates.stall_every, &rates.crash_loop_every,
                            &rates.pause_every, &rates.slow_every, &rates.drift_every, &rates.stall_clock_every,
                            &rates.step_clock_every, &rates.deny_every, &rates.root_gone_every}) {
        if (random.one_in(6)) *every = duration::zero();
        else if (random.one_in(4)) *every /= 4;
    }
    draw_disk_rates(w, rates);
    if (random.one_in(3)) rates.down_max = duration(random.between(10'000'000, 12'000'000'000));
    if (random.one_in(3)) rates.cut_max = duration(random.between(60'000'000, 12'000'000'000));
    if (random.one_in(3)) rates.power_one_in = random.between(1, 8);
    if (random.one_in(3)) rates.at_call_one_in = random.between(1, 8);
    if (random.one_in(3)) rates.calls_max = random.between(5, 3000);
    if (random.one_in(4)) rates.all_one_in = random.between(1, 30);
}

}  // namespace detail

namespace detail {

/// Keeps only crashes, partitions, connection resets, lost events and full disks.
inline void leave_out_the_rest(fault_rates& rates) {
    for (duration* every : {&rates.cut_frame_every, &rates.stall_every, &rates.crash_loop_every, &rates.pause_every,
                            &rates.slow_every, &rates.drift_every, &rates.stall_clock_every, &rates.step_clock_every,
                            &rates.deny_every, &rates.root_gone_every})
        *every = duration::zero();
}

/// Leases assume bounded clock drift. If they are enabled, clamps all drift to that bound and removes clock stalls.
inline void keep_to_claimed_drift(scenario& s) {
    const std::int64_t claimed = s.tuned.node.raft.lease_drift_ppm;
    if (claimed == 0) return;
    s.tuned.clock_drift_max = std::min(s.tuned.clock_drift_max, static_cast<std::uint64_t>(claimed));
    std::erase_if(s.faults, [](const fault& f) { return f.kind == fault_kind::stall_clock; });
    for (fault& f : s.faults)
        if (f.kind == fault_kind::drift) f.by = std::clamp(f.by, -claimed, claimed);
}

/// Adapts a run to the consensus workload. Disables folder faults and makes full disks rarer. Disables disk damage,
/// which `replicated` cannot repair. Prefers the message-level network, which is cheaper and loses and reorders more.
/// Enables leases in some runs, since only client histories can verify them.
inline void keep_to_consensus(const world& w, tunables& t, fault_rates& rates) {
    rates.lose_events_every = rates.deny_every = rates.root_gone_every = duration::zero();
    rates.full_every *= 4;
    for (duration* every : {&rates.rot_every, &rates.rot_reads_every, &rates.bad_sector_every, &rates.misdirect_every,
                            &rates.wipe_every, &rates.older_every})
        *every = duration::zero();
    if (random_generator random = w.fork("reads"); random.one_in(4))
        t.members.reads_max = random.between(2, 16);  // low enough for clients to reach
    t.messages = !w.fork("model of the network").one_in(8);
    if (w.fork("leases").one_in(3)) t.node.raft.lease_drift_ppm = 50'000;
}

/// Adapts a run to the machine workload. Its runs are short, so faults are frequent and brief. The log holds a few dozen
/// commands, so snapshots are saved, installed and collected all the time.
inline void keep_to_machine(const world& w, tunables& t, fault_rates& rates) {
    using std::chrono::milliseconds;
    rates.lose_events_every = rates.deny_every = rates.root_gone_every = rates.older_every = duration::zero();
    rates.crash_every /= 2;
    rates.wipe_every /= 2;
    rates.down_max /= 2;
    rates.cut_max /= 2;
    rates.calls_max /= 4;
    rates.room_max /= 8;
    rates.aimed_one_in = 5;
    random_generator random = w.fork("machine workload");
    t.messages = !random.one_in(8);
    t.clients.pause_max = std::min<duration>(t.clients.pause_max, t.clients.clients * milliseconds(100));
    t.node.cuts = {32, 128, 512};
    t.node.piece_bytes = 1024;
    t.node.log_bytes_max = random.between(2 << 10, 4 << 10);
    t.node.log_tail_bytes = random.one_in(2) ? 0 : random.below(1 << 10);
    t.node.pack_bytes = 4 << 10;
    t.node.collect_after_bytes = random.between(1 << 10, 8 << 10);
    t.node.digest_interval = 16;
    if (random.one_in(2)) t.sessions_max = random.between(1, 4);
    if (random.one_in(4)) t.node.proposals_max = random.between(2, 16);
    if (random.one_in(4)) t.members.reads_max = random.between(2, 8);
    if (random.one_in(4)) t.node.raft.lease_drift_ppm = 50'000;
    if (random.one_in(4)) t.upgraded_max = milliseconds(random.between(2000, 8000));
    t.runtime.lends_loop = random.one_in(3);
    // Such segments are soon used again. The last append pads only its own block, so it often leaves old bytes.
    if (random.one_in(2)) t.policies.log.segment_size = (8 << 10) + 512;
}

/// Adds changes of members and planned restarts to a run of a machine, and the spare machines that they need.
inline void add_machine_changes(const world& w, const drawing& how, scenario& s) {
    if (!how.members && (!how.faults || w.fork("members").one_in(2))) return;
    s.founders = s.nodes;
    const std::vector<fault> changes = draw_machine_changes(w, s.nodes, s.faulty);
    // A newcomer is told of the members once on each connection, so it needs connections that lose no frame.
    if (s.nodes != s.founders) s.tuned.messages = false;
    s.faults.append_range(changes);
    for (const fault& f : draw_machine_restarts(w, s.nodes, s.faulty)) {
        if (needs_connections(f.kind)) s.tuned.messages = false;
        s.faults.push_back(f);
    }
    order_by_time(s.faults);
}

/// A third of the runs have a flaw. In half of those, time ends most windows of digests.
inline void draw_machine_flaw(const world& w, scenario& s) {
    random_generator random = w.fork("machine flaw");
    const bool changes_members = s.founders != 0;
    if (!random.one_in(changes_members ? 6 : 2)) return;
    const machine_flaw first = changes_members ? machine_flaw::restarts : machine_flaw::clock;
    s.tuned.machine_flaw =
        random.between(static_cast<std::uint64_t>(first), static_cast<std::uint64_t>(machine_flaw::last));
    if (random.one_in(2)) s.tuned.node.digest_interval = 1024;
}

/// Draws what the built-in machine is. A user's machine ignores that, so all runs may lose a store.
inline void draw_machine_kind(const world& w, const drawing& how, scenario& s) {
    random_generator random = w.fork("machine kind");
    s.tuned.machine_has_time = random.one_in(3);
    const auto flaw = static_cast<machine_flaw>(s.tuned.machine_flaw);
    s.tuned.machine_on_disk = random.one_in(2) && (flaw == machine_flaw::none || flaw == machine_flaw::damage);
    s.tuned.feed = random.one_in(2);
    if (!how.faults) return;
    for (const fault& f : draw_lost_stores(w, founders_of(s).size(), s.faulty)) s.faults.push_back(f);
    order_by_time(s.faults);
}

/// Draws the final phases. In half of the runs with three or more nodes, a majority must first settle on its own.
inline void draw_end(const world& w, scenario& s) {
    if (random_generator random = w.fork("left out"); random.one_in(2) && s.nodes > 2) {
        const std::uint64_t count = random.between(1, (s.nodes - 1) / 2);
        while (s.without.size() < count) s.without.insert(node_id(random.between(1, s.nodes)));
        s.without_power = random.one_in(2);
    }
    if (w.fork("idle").one_in(6)) s.idle = std::chrono::seconds(s.workload == workload_kind::machine ? 5 : 30);
}

inline void draw_workload(const world& w, scenario& s) {
    if (s.workload != workload_kind::folder) {
        for (std::uint64_t c = 0; c < s.tuned.clients.clients; ++c) {
            const auto asked = draw_operations(w, c, s.tuned.clients, s.nodes, s.faulty);
            s.operations.append_range(asked);
        }
        return order_by_time(s.operations);
    }
    for (std::uint64_t id = 1; id <= s.nodes; ++id) {
        const auto edits = draw_edits(w, node_id(id), s.tuned.user, s.faulty);
        s.edits.append_range(edits);
    }
    if (has_budgets(s.tuned))
        std::ranges::copy(draw_large_edits(w, s.nodes, s.tuned, s.faulty), std::back_inserter(s.edits));
    draw_unattended_node(w, s.nodes, s.tuned, s.edits);
    order_by_time(s.edits);
}

/// Draws a run of hosts. Its groups have the small logs and the frequent faults of the machine workload.
inline void draw_hosts(const world& w, const drawing& how, scenario& s) {
    random_generator random = w.fork("hosts");
    fault_rates rates;
    if (how.swarm) {
        draw_tunables(w, random, s.tuned);
        draw_rates(w, random, rates);
    }
    s.tuned.clients = {};
    keep_to_machine(w, s.tuned, rates);
    draw_host_limits(w, s.tuned);
    s.tuned.clients.pause_max = std::chrono::milliseconds(random.between(100, 300));
    if (random.one_in(4)) s.tuned.preferred_leader = random.between(1, s.nodes);
    make_legal(s.tuned);
    draw_workload(w, s);
    if (!how.faults) return make_quiet(s.tuned);
    s.faults = fault_drawer(w, s.nodes, s.faulty, rates).draw();
    // At the full rates, the groups commit too little to fill the log.
    const std::uint64_t kept_one_in = random.between(1, 4);
    std::erase_if(s.faults, [&](const fault& f) { return !is_of_hosts(f.kind) || !random.one_in(kept_one_in); });
    std::ranges::copy(draw_group_faults(w, s.nodes, s.tuned.hosts.groups, s.faulty), std::back_inserter(s.faults));
    add_group_interruptions(w, s.nodes, s.faulty, s.faults);
    add_host_faults(w, s.nodes, s.faulty, s.faults);
    // On a network file system, a member does not recognise a restored state.
    if (std::ranges::contains(s.faults, fault_kind::restore_host, &fault::kind)) s.tuned.shared_disks = 0;
    order_by_time(s.faults);
    keep_to_claimed_drift(s);
}

/// Draws file system limitations, such as coarse timestamps, no atomic exchange, or case-insensitive names.
inline void draw_disks(const world& w, std::uint64_t nodes, tunables& t) {
    if (random_generator names = w.fork("disks without exchange"); names.one_in(4))
        t.disks_without_exchange = names.between(1, nodes);
    // At least one disk keeps case and shows every name, so a file that is missing there is lost.
    if (random_generator cases = w.fork("disks without case"); nodes > 1 && cases.one_in(12)) {
        t.disks_without_case = cases.between(1, nodes - 1);
        t.user.capitals = true;
    }
    if (random_generator shared = w.fork("shared disks"); shared.one_in(12)) t.shared_disks = shared.between(1, nodes);
    if (random_generator unsafe = w.fork("unsafe disks"); unsafe.one_in(12)) t.unsafe_disks = unsafe.between(1, nodes);
    random_generator random = w.fork("disks");
    if (random.one_in(4)) {
        t.coarse_disks = random.between(1, nodes);
        t.stamp_grain = std::chrono::seconds(random.between(1, 2));
    }
}

/// Enables restores from backups in some runs.
inline void draw_restores(const world& w, fault_rates& rates) {
    if (random_generator random = w.fork("restores"); random.one_in(3))
        rates.restore_every = duration(random.between(4'000'000'000, 20'000'000'000));
}

/// In some runs, operators start copies of nodes, or roll machines back.
inline void draw_copies(const world& w, const tunables& t, fault_rates& rates) {
    random_generator random = w.fork("copies");
    rates.rolls_back = random.one_in(2);
    if (rates.rolls_back) rates.restore_every = std::min<duration>(rates.restore_every, std::chrono::seconds(6));
    if (random.one_in(4) && !t.messages) rates.start_copy_every = std::chrono::seconds(random.between(1, 6));
}

/// Enables mounts below the replicated directory in some runs, with faults that unmount or cover them.
inline void draw_mounts(const world& w, std::uint64_t nodes, tunables& t, fault_rates& rates) {
    random_generator random = w.fork("mounts");
    if (!random.one_in(3)) return;
    t.mounts = random.between(1, nodes);
    rates.unmount_every = std::chrono::seconds(random.between(3, 15));
    if (random.one_in(2)) rates.cover_every = std::chrono::seconds(random.between(5, 20));
}

/// In some runs, nodes keep their state elsewhere, and users remove `.lockstep`. Nothing damages the state then: a node
/// would take that for the work of another program, and stop.
inline void draw_state_apart(const world& w, tunables& t, fault_rates& rates) {
    random_generator random = w.fork("state apart");
    if (!random.one_in(8)) return;
    t.state_apart = true;
    rates.remove_control_every = std::chrono::seconds(random.between(1, 8));
    for (duration* every : {&rates.rot_every, &rates.rot_reads_every, &rates.bad_sector_every, &rates.misdirect_every,
                            &rates.wipe_every, &rates.restore_every})
        *every = duration::zero();
}

/// Enables savers in some runs, with crashes of the node while an edit is undecided.
inline void draw_savers(const world& w, std::uint64_t nodes, tunables& t, fault_rates& rates) {
    random_generator random = w.fork("savers");
    if (!random.one_in(3)) return;
    t.savers = random.between(1, nodes);
    rates.stop_proposing_every = std::chrono::seconds(random.between(1, 8));
}

/// Draws changes of members for some runs, and adds the spare machines that they need.
inline std::optional<drawn_changes> draw_members(const world& w, const drawing& how, scenario& s) {
    random_generator random = w.fork("members");
    const bool by_chance = random.one_in(3) && how.swarm && how.faults;
    if (how.workload != workload_kind::folder || !(how.members || by_chance)) return std::nullopt;
    s.keys = !random.one_in(5);
    if (s.keys) s.tuned.node.invitation_lifetime = std::chrono::seconds(random.between(2, 10));
    drawn_changes changes = change_drawer(w, s.nodes, s.keys, s.faulty).draw();
    s.nodes = changes.machines;
    if (s.keys) draw_roles(w, changes.faults, s.tuned);
    return changes;
}

/// Adds the changes to a scenario. A newcomer's user begins shortly before its invitation, or in some runs at once.
inline void add_changes(const world& w, const drawn_changes& changes, scenario& s) {
    s.faults.append_range(changes.faults);
    order_by_time(s.faults);
    for (fault& f : s.faults)
        if (f.kind == fault_kind::wipe && s.tuned.state_apart) f.kind = fault_kind::crash;  // see draw_state_apart()
    if (!s.keys) return;
    const duration early = w.fork("early users").one_in(4) ? s.faulty : std::chrono::milliseconds(500);
    std::erase_if(s.edits, [&](const planned_edit& e) {
        const auto arrival = changes.arrivals.find(e.node);
        return e.node.value != 1 && (arrival == changes.arrivals.end() || e.at + early < arrival->second);
    });
}

}  // namespace detail

LOCKSTEP_DECL scenario draw_scenario(std::uint64_t seed, const drawing& how) {
    const world w(seed);
    random_generator random = w.fork("scenario");
    scenario s;
    s.workload = how.workload;
    s.seed = seed;
    s.nodes = detail::draw_nodes(w, how);
    s.faulty = how.faulty;
    s.calm = how.calm;
    if (how.workload == workload_kind::rendezvous) {
        if (how.faults) s.faults = draw_rendezvous_faults(w, s.nodes, how.faulty);
        else make_quiet(s.tuned);
        return s;
    }
    if (how.workload == workload_kind::groups) {
        detail::draw_hosts(w, how, s);
        return s;
    }
    const auto changes = detail::draw_members(w, how, s);
    fault_rates rates;
    detail::draw_sizes(random, s.tuned);
    const bool varies_options = how.swarm && !random.one_in(4);
    if (varies_options) {
        detail::draw_tunables(w, random, s.tuned);
        detail::draw_rates(w, random, rates);
    }
    if (!how.swarm && how.workload != workload_kind::machine)
        for (duration* every : detail::disk_rates(rates)) *every = duration::zero();
    if (how.workload == workload_kind::consensus) detail::keep_to_consensus(w, s.tuned, rates);
    else if (how.workload == workload_kind::machine) detail::keep_to_machine(w, s.tuned, rates);
    else if (!how.swarm) detail::leave_out_the_rest(rates);
    if (how.swarm) rates.aimed_one_in = 5;
    if (how.swarm && how.workload == workload_kind::folder) {
        detail::draw_disks(w, s.nodes, s.tuned);
        // The last member must keep case, and the disks that are mounted on a node must stay in the cluster.
        if (changes) s.tuned.disks_without_case = 0;
        else detail::draw_mounts(w, s.nodes, s.tuned, rates);
        detail::draw_savers(w, s.nodes, s.tuned, rates);
        // Restored files count as edits, which could conflict with another node's saver or remove its mount point. On a
        // network file system, a node does not recognise a restored state.
        if (s.tuned.mounts == 0 && s.tuned.savers == 0 && s.tuned.shared_disks == 0) detail::draw_restores(w, rates);
        detail::draw_state_apart(w, s.tuned, rates);
        if (w.fork("last writes").one_in(3)) rates.rot_last_write_every = std::chrono::seconds(8);
    }
    if (how.workload == workload_kind::folder) detail::draw_users(w, how, s.nodes, s.tuned);
    // Each edit causes work on every machine. Lower the edit rate in larger clusters, or a run takes minutes.
    s.tuned.user.pause_max =
        std::max<duration>(s.tuned.user.pause_max, s.nodes * s.nodes * std::chrono::milliseconds(2));
    detail::draw_passes(w, how, s.tuned);
    detail::draw_limits(w, s.tuned);
    detail::draw_history(w, how, s.tuned);
    const bool draws_budgets = how.budgets || (how.swarm && w.fork("has budgets").one_in(2));
    if (draws_budgets && how.workload == workload_kind::folder) draw_budgets(w, s.nodes, s.tuned);
    make_legal(s.tuned);
    if (how.swarm && how.workload == workload_kind::folder) detail::draw_copies(w, s.tuned, rates);
    s.tuned.user.pause_max =
        std::max<duration>(s.tuned.user.pause_max, s.nodes * detail::time_of_an_entry(s.tuned) / 2);
    if (how.faults) s.faults = fault_drawer(w, s.nodes, how.faulty, rates).draw();
    else make_quiet(s.tuned);
    detail::keep_to_claimed_drift(s);
    if (how.workload == workload_kind::machine) detail::add_machine_changes(w, how, s);
    if (how.workload == workload_kind::machine && how.faults) detail::draw_machine_flaw(w, s);
    if (how.workload == workload_kind::machine) detail::draw_machine_kind(w, how, s);
    if (how.swarm && how.faults && how.workload == workload_kind::folder && w.fork("has rotting files").one_in(3))
        s.edits = draw_rotting_files(w, s.nodes, s.tuned, s.faulty);
    detail::draw_workload(w, s);
    if (changes) detail::add_changes(w, *changes, s);
    detail::draw_end(w, s);
    // Slow links must work without tuning. With windows of a few bytes, a run on them would not settle in time.
    if (how.swarm && how.faults && !varies_options) detail::draw_slow_links(w, s);
    draw_spacing(s);
    return s;
}

}  // namespace lockstep::sim
