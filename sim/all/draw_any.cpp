#include <sim/all/draw_any.hpp>

#include <sim/all/deployments.hpp>
#include <sim/all/everyday_edits.hpp>
#include <sim/all/history_work.hpp>
#include <sim/all/narrow_windows.hpp>
#include <sim/all/offline_saves.hpp>
#include <sim/all/offline_work.hpp>
#include <sim/all/run_draft.hpp>
#include <sim/all/stand_in_edits.hpp>
#include <sim/faults/call_faults.hpp>
#include <sim/faults/draw_changes.hpp>
#include <sim/faults/fault_mix.hpp>
#include <sim/faults/slow_links.hpp>
#include <sim/folder/turns/draw_story.hpp>
#include <sim/folder/turns/server_story.hpp>
#include <sim/folder/users/rotting_files.hpp>

#include <range/v3/action/push_back.hpp>
#include <range/v3/numeric/accumulate.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <string>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

/// Draws one run. Call one theme, and then take().
class themed_run : public run_draft {
public:
    using run_draft::run_draft;

    void plain() {
        begin({.budgets = random_.one_in(3)});
        vary_faults({part::consensus, part::snapshots, part::transfers, part::writer, part::barriers});
    }
    void swarm() {
        begin({.swarm = true});
        while (s_.edits.size() * s_.nodes > swarm_work_max) begin({.faulty = s_.faulty / 2, .swarm = true});
        vary_faults({part::snapshots, part::transfers, part::writer, part::members});
    }
    void registers() {
        begin({.workload = workload_kind::consensus, .faulty = 10s, .swarm = random_.one_in(2)});
        vary_faults({part::consensus});
    }
    /// The leader's process is killed again and again, and nothing else goes wrong.
    void killed_leaders() {
        begin_quiet_folder(random_.one_in(2) ? 3 : 5);
        s_.faulty = 20s;
        s_.tuned.policies.reports_gone = has_all_faults_ = true;
        s_.tuned.failover_within = s_.tuned.node.raft.election_timeout_min / 5;
        s_.tuned.barrier_pause_max = 1s;
        if (s_.nodes == 3 && world_.fork("witness").one_in(2)) {
            s_.keys = true;
            s_.tuned.witnesses = 3;
            for (const duration at : {300ms, 600ms}) add_fault(s_, at, fault_kind::invite);
        }
        add_edits(draw(random_, 100ms, 1s));
        for (duration at = 3s; at < s_.faulty; at += draw(random_, 3s, 4s))
            add_fault(s_, at, fault_kind::crash, no_node, draw(random_, 200ms, 1s)).who.leader = true;
    }
    void machine() { begin_machine(8s); }
    void machine_on_disk() {
        if (random_.one_in(2)) begin_checkpoints();
        else begin_machine(8s);
        s_.tuned.machine_on_disk = true;
    }
    /// Each node in turn stops cleanly with commands under way, and starts again.
    void rolling_restart() {
        begin({.workload = workload_kind::machine, .faulty = 8s, .members = true});
        keep_few_kinds(s_);
        // Other faults often leave no leader, which excuses a stop.
        has_all_faults_ = random_.one_in(2);
        if (has_all_faults_) std::erase_if(s_.faults, [](const fault& f) { return !is_of_members(f.kind); });
        duration at = 2s;
        for (node_id id(1); id.value <= s_.nodes; ++id.value) {
            const duration down = draw(random_, 1ms, 500ms);
            add_fault(s_, at, fault_kind::hand_over, id, down);
            at += down + draw(random_, 100ms, 1s);
        }
    }
    void flawed_machine() {
        begin({.workload = workload_kind::machine, .nodes = 3, .faulty = 8s});
        // Most flaws need a fixed set of members.
        std::erase_if(s_.faults, [](const fault& f) { return is_of_members(f.kind); });
        s_.founders = 0;
        const auto flaw = random_.between(1, static_cast<std::uint64_t>(machine_flaw::last));
        s_.tuned.machine_flaw = flaw;
        if (flaw != static_cast<std::uint64_t>(machine_flaw::damage)) s_.tuned.machine_on_disk = false;
        vary_faults({part::snapshots});
    }
    void rendezvous() { begin({.workload = workload_kind::rendezvous, .swarm = random_.one_in(2)}); }
    void groups() {
        begin({.workload = workload_kind::groups, .faulty = 12s, .swarm = random_.one_in(4)});
        if (random_.one_in(3)) aim_at(one_of(random_, std::array{part::consensus, part::snapshots}), s_);
        restore_a_host();
    }

    void story() { s_ = turns::draw_story(world_.seed()); }
    void offline_work() { s_ = draw_offline_work(world_.seed()); }
    void history_work() { s_ = draw_history_work(world_.seed()); }
    void server_story() { s_ = turns::on_servers(turns::draw_story(world_.seed())); }
    void edits_at_rest() { s_ = draw_edits_at_rest(world_.seed()); }
    void edits_beside_burst() { s_ = draw_edits_beside_burst(world_.seed()); }

    void deployments() {
        s_ = draw_deployments(world_.seed());
        has_all_faults_ = true;
    }

    void offline_saves() {
        s_ = draw_offline_saves(world_.seed());
        has_all_faults_ = true;
    }

    void stand_in_edits() {
        s_ = draw_stand_in_edits(world_.seed());
        has_all_faults_ = true;
    }

    void narrow_window() {
        s_ = draw_narrow_window(world_.seed());
        has_all_faults_ = true;
    }

    void thin_files() {
        if (world_.fork("slow return").one_in(8)) return slow_return();
        if (world_.fork("failed clones").one_in(6)) return failed_clones();
        if (world_.fork("slow author").one_in(8)) return slow_author();
        begin_folder(one_of(random_, std::array{2u, 3u, 3u, 3u, 3u, 5u}));
        s_.tuned.state_apart = random_.one_in(5);
        if (random_.one_in(6)) s_.tuned.mounts = random_.between(1, s_.nodes);
        add_thin_files();
        if (s_.tuned.mounts != 0 || random_.one_in(3)) add_edits(1s);
        if (random_.one_in(5)) ranges::push_back(s_.edits, draw_rotting_files(world_, s_.nodes, s_.tuned, s_.faulty));
        add_faults({part::transfers, part::spares});
    }

    /// A node returns over slow links to large files that were committed without it. Then any node crashes.
    void slow_return() {
        begin_quiet_folder(3);
        tunables& t = s_.tuned;
        t.links.bytes_per_second = 125'000;
        t.node.spares.thin_bytes_min = 1000;
        t.few_spares = 123;
        t.spare_max = random_.between(200'000, 800'000);
        t.disks_without_clones = 3;
        add_fault(s_, 3s, fault_kind::crash, node_id(3), 8s);
        add_copy(4s, node_id(1), 2, random_.between(150'000, 250'000));
        for (auto at = 10s; at < s_.faulty; at += 1s)
            add_edit(at, any_node(), {edit_verb::write, "note" + std::to_string(at.count()), {}, 100});
        const duration crash_at = draw(random_, 11s, 15s);
        add_fault(s_, crash_at, fault_kind::crash, any_node(), 1s);
    }

    /// Under an upload limit, nodes pass the chunks of a new file on among themselves. Any node crashes meanwhile.
    void slow_author() {
        begin_quiet_folder(random_.between(3, 4));
        s_.faulty = 10s;
        tunables& t = s_.tuned;
        t.node.upload_limit = 500'000;
        t.node.cuts = {2048, 8192, 32'768};
        t.node.pulls.query_bytes_max = 128 << 10;
        t.node.spares.thin_bytes_min = 1000;
        if (random_.one_in(2)) t.few_spares = 123;
        t.spare_max = random_.between(200'000, 800'000);
        add_copy(4s, any_node(), 1, random_.between(1'200'000, 1'600'000));
        for (duration at = 4s; at < s_.faulty; at += 500ms)
            add_edit(at, any_node(), {edit_verb::write, "note" + std::to_string(at.count()), {}, 10'000});
        const duration crash_at = draw(random_, 5s, 9s);
        add_fault(s_, crash_at, fault_kind::crash, any_node(), 1s);
    }

    /// Calls fail while each node clones a file. Second copies are judged at rest, so the file stays. There is no other
    /// fault, since each start replaces the missing copies.
    void failed_clones() {
        begin_quiet_folder(5);
        s_.faulty = 6s;
        s_.tuned.node.spares.thin_bytes_min = 1000;
        s_.tuned.node.inline_max = 150;
        s_.tuned.no_spares = 12345;
        add_copy(4s, any_node(), 1, 3000);
        const failing_calls which = random_.one_in(3) ? failing_calls::changes : failing_calls::allocations;
        for (auto left = s_.nodes; left != 0; --left) {
            fault& f = add_fault(s_, 4s, fault_kind::fail_calls, no_node, 1ms);
            f.by = static_cast<std::int64_t>(which);
            f.who.it = true;
            f.when = cue_named(cue_verb::reaches, "spare_cloned");
        }
        has_all_faults_ = true;
    }

    /// Users write through mappings, as on tmpfs. Others replace, move and remove the same files.
    void mapped_files() {
        using enum edit_verb;
        begin_quiet_folder(3);
        s_.tuned.unstamped_disks = random_.between(2, 3);
        s_.tuned.node.inline_max = 1000;
        s_.tuned.barrier_pause_max = 3s;
        const auto any_name = [this] { return "mapped" + std::to_string(random_.below(3)); };
        for (duration at = 1s; at < s_.faulty; at += draw(random_, 1ms, 500ms)) {
            edit_order order{one_of(random_, std::array{map, map, map, map, save, save, move, remove}), any_name(), {}};
            if (order.verb == save) order.number = random_.between(100, 2000);
            if (order.verb == move) order.to = any_name();
            if (order.verb == map && random_.one_in(3)) order.held = draw(random_, 1ms, 1s);
            add_edit(at, any_node(), std::move(order));
        }
        for (const fault_kind kind : {fault_kind::crash, fault_kind::cut}) {
            const duration at = draw(random_, 2s, s_.faulty);
            add_fault(s_, at, kind, any_node(), 2s);
        }
    }

    /// A witness, readers, locks and thin files meet.
    void shapes() {
        begin_folder(random_.between(3, 5));
        invite_with_roles();
        s_.tuned.lies = s_.tuned.readers != 0 && random_.one_in(3);
        if (random_.one_in(2)) add_thin_files();
        if (random_.one_in(2)) s_.tuned.lock_users = random_.between(2, s_.nodes + 1);
        add_edits(1500ms);
        add_faults({part::transfers, part::writer, part::locks, part::members});
    }

    /// Servers with old copies join with the option `take` while users work, and crash meanwhile.
    void migration() {
        begin_folder(random_.between(2, 4));
        s_.keys = true;
        s_.faulty = 12s;
        tunables& t = s_.tuned;
        // These users would begin before the taking has ended.
        t.user.logs = t.races_one_in = 0;
        t.mounts = world_.fork("mounts of takers").one_in(3) ? 1 : 0;
        t.erases = t.feed = false;
        t.barrier_pause_max = 2s;
        if (random_.one_in(3)) add_thin_files();
        add_edits(500ms);
        for (node_id id(2); id.value <= s_.nodes; ++id.value) {
            const duration at = static_cast<int>(id.value) * 1500ms;
            add_fault(s_, at, fault_kind::invite);
            t.takers = 10 * t.takers + id.value;
            if (random_.one_in(4)) t.learners = 10 * t.learners + id.value;
            for (auto left = random_.below(4); left != 0; --left) {
                const duration crash_at = at + draw(random_, 100ms, 2s);
                fault& crash = add_fault(s_, crash_at, fault_kind::crash, id, draw(random_, 1ms, 300ms));
                crash.how = random_.one_in(2) ? crash_kind::power : crash_kind::process;
            }
        }
        if (random_.one_in(2)) add_fault(s_, 3s, fault_kind::crash_in_calls, no_node, 6s);
    }

    /// A reader holds a part of the tree, and restarts with other parts. Users move trees between the few names from
    /// which the parts are drawn.
    void partial_reader() {
        begin_folder(random_.between(2, 3));
        invite_with_roles();
        tunables& t = s_.tuned;
        t.witnesses = t.learners = 0;
        t.readers = t.parts = s_.nodes;
        t.user.names = random_.between(2, 4);
        t.user.trees_one_in = 2;
        t.node.inline_max = one_of(random_, std::array{0u, 1024u, 4096u});
        t.ignores = random_.one_in(3);
        if (random_.one_in(3)) add_thin_files();
        add_edits(1s);
        add_copy(2s, node_id(1), 2, 20'000);
        const auto any_name = [&] { return std::string(1, static_cast<char>('a' + random_.below(t.user.names))); };
        for (duration at = 2s; at < s_.faulty; at += draw(random_, 10ms, 2s))
            add_edit(at, node_id(1), {edit_verb::move, any_name(), any_name()});
        add_faults({part::transfers, part::writer, part::snapshots});
        for (duration at = 3s; at < s_.faulty; at += draw(random_, 2s, 8s)) {
            fault& crash = add_fault(s_, at, fault_kind::crash, node_id(s_.nodes), draw(random_, 1ms, 2s));
            crash.how = random_.one_in(2) ? crash_kind::power : crash_kind::process;
        }
    }

    /// One or two members are removed, while all users work.
    void shrinking() {
        begin_folder(5);
        add_edits(1500ms);
        add_faults({part::members, part::snapshots});
        for (auto left = random_.between(1, 2); left != 0; --left) {
            const duration at = draw(random_, 2s, s_.faulty);
            if (random_.one_in(2)) s_.faults.push_back(draw_fault_at_change(random_, at, any_node()));
            add_fault(s_, at, fault_kind::remove, any_node());
        }
    }

    /// Editors save, users ignore files, and bits flip. An operator starts copies of the nodes.
    void workstations() {
        begin_folder(3);
        tunables& t = s_.tuned;
        t.savers = random_.between(1, s_.nodes);
        t.ignores = true;
        t.messages = false;  // that model has no connections
        if (random_.one_in(2)) t.mounts = random_.between(1, s_.nodes);
        s_.edits = draw_rotting_files(world_, s_.nodes, t, s_.faulty);
        add_edits(1500ms);
        add_faults({part::writer});
        // Restored files count as edits, which could conflict with another node's editor.
        std::erase_if(s_.faults, [](const fault& f) { return f.kind == fault_kind::restore; });
        for (duration at = 2s; at < s_.faulty; at += draw(random_, 1s, 6s))
            add_fault(s_, at, fault_kind::start_copy, any_node()).by = random_.one_in(2);
    }

    /// Users change owners, ACLs and attributes. One node may be a laptop without the options, or a reader.
    void servers() {
        begin_folder(3);
        tunables& t = s_.tuned;
        t.servers.owners = random_.one_in(4) ? 12 : 123;
        t.servers.xattrs = random_.one_in(4) ? 12 : 123;
        t.servers.by_number = random_.one_in(4);
        for (std::uint64_t* const machine :
             {&t.servers.late_accounts, &t.servers.refusing_disks, &t.servers.disks_without_xattrs})
            if (random_.one_in(2)) *machine = any_node().value;
        if (auto random = world_.fork("vanishing accounts"); t.servers.late_accounts != 0 && random.one_in(2))
            t.servers.vanish_after =
                std::chrono::floor<std::chrono::milliseconds>(draw(random, options_act_after, s_.faulty));
        if (auto random = world_.fork("slow look-ups"); random.one_in(2)) t.servers.slow_lookups = random.between(1, 3);
        // Only the node that has sent a bare number can send its name, so the others cannot settle without it.
        for (const std::uint64_t author : {t.servers.late_accounts, t.servers.slow_lookups})
            s_.without.erase(node_id(author));
        t.node.hide_conflicts = random_.one_in(2);
        t.user.hard_links = random_.one_in(3);
        if (random_.one_in(3)) t.races_one_in = random_.between(100, 1000);
        if (t.servers.owners == 123 && t.servers.xattrs == 123 && random_.one_in(4)) {
            invite_with_roles();
            t.witnesses = t.learners = 0;
            t.readers = 3;
        }
        add_edits(600ms);
        add_faults({part::writer});
        for (auto left = random_.below(6); left != 0; --left) {
            const duration at = draw(random_, options_act_after, s_.faulty);
            add_fault(s_, at, fault_kind::crash, any_node(), 300ms).how = crash_kind::power;
        }
        std::erase_if(s_.faults, [](const fault& f) { return f.at < options_act_after && !is_of_members(f.kind); });
        std::erase_if(s_.edits, [](const planned_edit& e) { return e.at < options_act_after; });
    }

    void locks() {
        begin_folder(3);
        s_.tuned.lock_users = random_.between(3, 6);
        s_.tuned.clock_drift_max = 50'000;
        if (random_.one_in(3)) add_edits(2s);
        add_faults({part::locks, part::snapshots});
    }

    /// Disks lag behind the log, so a holder gets its turn before its node has written the last holder's edit.
    void locks_beside_copies() {
        begin_quiet_folder(3);
        s_.faulty = 12s;
        has_all_faults_ = true;
        s_.tuned.lock_users = random_.between(3, 6);
        s_.tuned.runtime.slow_lane = static_cast<std::uint64_t>(lane::files) + 1;
        s_.tuned.node.batch_actions_max = random_.between(2, 8);
        for (duration at = 2s; at < s_.faulty; at += draw(random_, 1s, 3s))
            add_copy(at, any_node(), random_.between(20, 80), 100);
    }

    /// Long jobs under a lock. No fault touches the leader or the majority, so each job must keep its lock.
    void lock_jobs() {
        begin_quiet_folder(5);
        tunables& t = s_.tuned;
        t.lock_users = random_.one_in(3) ? random_.between(2, 3) : 1;
        t.lock_start = 4s;
        t.lock_work = draw(random_, 4s, 10s);
        t.lock_ttl = draw(random_, 4s, 10s);
        add_fault(s_, 3s, fault_kind::transfer, node_id(s_.nodes));
        const duration first_end = t.lock_start + t.lock_work;
        if (t.lock_users > 1) {
            t.lock_ttl = 1h;
            const duration at = first_end - draw(random_, 100ms, 1s);
            add_fault(s_, at, fault_kind::cut, node_id(2), 6s);
            if (random_.one_in(2)) add_fault(s_, at + draw(random_, 1ms, 5s), fault_kind::crash, node_id(2), 2s);
        } else if (random_.one_in(2)) {
            add_fault(s_, 5s, fault_kind::stall_disk, node_id(1), draw(random_, 1s, t.lock_work));
            add_copy(5s, node_id(s_.nodes), 1, 2 * t.node.inline_max);
        } else {
            t.lock_ttl = 8s;
            t.lock_work = 10s;
            t.links.bytes_per_second = 125'000;
            const std::uint64_t files = random_.between(20, 40);
            add_copy(5s, any_node(), files, 30'000);
        }
    }

    /// One member has one long fault. The others must go on meanwhile.
    void troubled_minority() {
        using enum fault_kind;
        begin_quiet_folder(random_.between(3, 4));
        s_.faulty = 32s;
        s_.tuned.commit_within = 15s;
        s_.tuned.node.inline_max = 4096;
        if (!random_.one_in(4)) invite_with_roles();
        for (auto at = 1s; at < s_.faulty; at += 1s)
            add_edit(at, any_node(), {edit_verb::write, "note" + std::to_string(at.count()), {}, 100});
        const fault_kind kind = one_of(random_, std::array{crash, cut, pause, stall_disk, full, full, full});
        fault& f = add_fault(s_, 8s, kind, node_id(random_.between(1, 3)), s_.faulty);
        if (kind == full) f.by = static_cast<std::int64_t>(random_.between(0, 100'000));
        for (const node_id id : {node_id(1), node_id(2)}) add_copy(9s, id, 1, 200'000);
    }

    void slow_links() {
        begin_quiet_folder(3);
        s_.tuned.links.bytes_per_second = std::uint64_t{125'000} << random_.below(4);
        s_.tuned.links.round_trip = draw(random_, 10ms, 1200ms);
        add_edits(2s);
        detail::add_copy(random_, s_);
    }

private:
    static constexpr std::uint64_t swarm_work_max = 2500;  ///< edits times nodes; larger runs take up to minutes
};

struct theme {
    void (themed_run::*draw)();
    std::uint64_t weight;
};
constexpr theme themes[] = {
    {&themed_run::plain, 6},
    {&themed_run::swarm, 18},
    {&themed_run::registers, 5},
    {&themed_run::machine, 4},
    {&themed_run::rolling_restart, 3},
    {&themed_run::machine_on_disk, 6},
    {&themed_run::flawed_machine, 3},
    {&themed_run::rendezvous, 5},
    {&themed_run::thin_files, 30},
    {&themed_run::shapes, 14},
    {&themed_run::locks, 5},
    {&themed_run::lock_jobs, 4},
    {&themed_run::troubled_minority, 8},
    {&themed_run::slow_links, 3},
};

/// Each has a checker that few other runs reach, so they take turns.
constexpr std::array rare_themes{&themed_run::registers,  &themed_run::rendezvous, &themed_run::rolling_restart,
                                 &themed_run::slow_links, &themed_run::shrinking,  &themed_run::workstations};

auto theme_of(std::uint64_t seed) {
    // A further weight would give most seeds another theme, and the kill matrix counts seeds.
    if (seed % 12 == 2) return &themed_run::groups;
    if (seed % 60 == 29) return &themed_run::mapped_files;
    if (seed % 60 == 17) return &themed_run::edits_at_rest;
    if (seed % 60 == 41) return &themed_run::edits_beside_burst;
    if (seed % 60 == 53) return &themed_run::deployments;
    if (seed % 60 == 33) return &themed_run::offline_saves;
    if (seed % 36 == 30) return &themed_run::migration;
    if (seed % 48 == 43) return &themed_run::partial_reader;
    if (seed % 120 == 117) return &themed_run::flawed_machine;
    if (seed % 60 == 57 || seed % 60 == 21) return &themed_run::killed_leaders;
    if (seed % 60 == 37) return &themed_run::locks_beside_copies;
    if (seed % 20 == 5) return &themed_run::offline_work;
    if (seed % 12 == 10) return &themed_run::history_work;
    if (seed % 48 == 24) return &themed_run::stand_in_edits;
    if (seed % 24 == 12) return &themed_run::servers;
    if (seed % 24 == 16) return &themed_run::server_story;
    if (seed % 24 == 20) return &themed_run::narrow_window;
    if (seed % 12 == 11) return rare_themes[seed / 12 % rare_themes.size()];
    if (seed % 4 == 3) return &themed_run::story;
    std::uint64_t ticket =
        world(seed).fork("theme").below(ranges::accumulate(themes, std::uint64_t{0}, {}, &theme::weight));
    const theme* chosen = themes;
    for (; ticket >= chosen->weight; ++chosen) ticket -= chosen->weight;
    return chosen->draw;
}

}  // namespace

scenario draw_any(std::uint64_t seed) {
    themed_run run(seed);
    (run.*theme_of(seed))();
    return std::move(run).take();
}

}  // namespace lockstep::sim
