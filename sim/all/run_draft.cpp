#include <sim/all/run_draft.hpp>

#include <sim/all/interruptions.hpp>
#include <sim/faults/call_faults.hpp>
#include <sim/faults/draw_budgets.hpp>
#include <sim/faults/draw_changes.hpp>
#include <sim/faults/draw_spacing.hpp>
#include <sim/faults/slow_links.hpp>
#include <sim/folder/users/unattended_node.hpp>
#include <sim/user_machine/draw_machine_changes.hpp>

#include <range/v3/action/push_back.hpp>

#include <algorithm>
#include <array>
#include <string>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t first_edit_number = 4'000'000;  ///< above those of all other drawn edits

/// With few verbs and few names, edits build on each other.
large_edit_mix draw_mix(random_generator& random) {
    using enum edit_verb;
    const std::vector<edit_verb> verbs[] = {large_edit_mix::all_verbs(),
                                            {write, save, overwrite},
                                            {write, append, append, append, read, read},
                                            {write, copy, copy, truncate, remove}};
    return {one_of(random, verbs), random.between(1, 4), random.between(3, 12), 6s};
}

}  // namespace

scenario run_draft::take() && {
    prefer_leader();
    report_gone_peers();
    report_closes_early();
    add_detours();
    interrupt_work();
    inspect();
    if (s_.tuned.barrier_pause_max != 0s || s_.tuned.lock_users != 0)
        s_.tuned.barrier_paths = world_.fork("barrier paths").one_in(2);
    give_parts();
    s_.tuned.rewinds = s_.workload == workload_kind::machine && !s_.tuned.machine_on_disk;
    make_legal(s_.tuned);
    std::erase_if(s_.faults, [this](const fault& f) { return f.at >= s_.faulty; });
    std::erase_if(s_.edits, [this](const planned_edit& e) { return e.at >= s_.faulty; });
    draw_spacing(s_, /*may_overlap=*/!is_timed());
    order_by_time(s_.faults);
    order_by_time(s_.edits);
    return std::move(s_);
}

node_id run_draft::any_node() { return node_id(random_.between(1, s_.nodes)); }

void run_draft::begin(const drawing& how) { s_ = draw_scenario(world_.seed(), how); }

void run_draft::begin_machine(duration faulty) {
    begin({.workload = workload_kind::machine,
           .faulty = faulty,
           .swarm = random_.one_in(4),
           .members = random_.one_in(3)});
    vary_faults({part::consensus, part::snapshots, part::members});
    // A backup may list no other member if some have joined later. A network file system hides a copy.
    if (s_.founders == 0 && s_.tuned.machine_flaw == 0 && s_.tuned.shared_disks == 0)
        ranges::push_back(s_.faults, draw_copied_states(world_, s_.nodes, s_.faulty));
    vary_certificates();
}

/// Certificates matter where members change, and most of all if a node has not heard of its leader.
void run_draft::vary_certificates() {
    random_generator random = world_.fork("certificates");
    if (s_.founders == 0 || random.one_in(3)) return;
    s_.tuned.certificates = true;
    s_.tuned.messages = false;
    if (s_.founders > 1 && s_.founders <= 5 && random.one_in(2)) plan_newer_leader(random);
}

/// A newcomer takes the lead while a founder is cut off. Then a second one joins, which knows only the founders.
void run_draft::plan_newer_leader(random_generator& random) {
    const duration end = s_.faulty;
    const node_id away(random.between(1, s_.founders)), newer(s_.founders + 1);
    s_.nodes = s_.founders + 2;
    s_.faults.clear();  // with them, the newcomer seldom gets the lead in time
    if (s_.founders >= 3) add_fault(s_, end / 8, fault_kind::cut, away, draw(random, end / 2, end * 3 / 4));
    add_fault(s_, end / 8, fault_kind::invite);
    add_fault(s_, end * 3 / 8, fault_kind::promote, newer);
    add_fault(s_, end * 5 / 8, fault_kind::transfer, newer);
    add_fault(s_, draw(random, end * 5 / 8, end * 7 / 8), fault_kind::invite);
}

void run_draft::begin_checkpoints() {
    begin({.workload = workload_kind::machine, .nodes = 3, .faulty = 30s});
    s_.faults.clear();
    s_.founders = s_.tuned.machine_flaw = 0;
    const node_id away = any_node();
    for (duration at = 1s; at < s_.faulty; at += 4s) add_fault(s_, at, fault_kind::cut, away, 3s);
    // An install has few calls among many, so faults that hit any call seldom hit it alone.
    if (world_.fork("checkpoints").one_in(3))
        add_fault(s_, 0s, fault_kind::fail_calls, away, s_.faulty).by =
            static_cast<std::int64_t>(failing_calls::users_syncs);
}

void run_draft::begin_folder(std::uint64_t nodes) {
    begin({.nodes = nodes});
    s_.edits.clear();
    s_.faults.clear();
    s_.idle = std::min<duration>(s_.idle, 5s);
    s_.tuned.node.rescan_interval = tunables().node.rescan_interval;
    s_.tuned.erases = s_.tuned.node.history.enabled && random_.one_in(2);
    s_.tuned.feed = s_.tuned.node.history.enabled && random_.one_in(4);
}

void run_draft::begin_quiet_folder(std::uint64_t nodes) {
    s_.seed = world_.seed();
    s_.nodes = nodes;
    make_quiet(s_.tuned);
}

bool run_draft::is_timed() const {
    const tunables& t = s_.tuned;
    return is_only_slow(s_) || t.lock_work != 0s || t.commit_within != 0s || t.arrive_within != 0s ||
           t.failover_within != 0s;
}

void run_draft::interrupt_work() {
    if (s_.workload == workload_kind::turns || s_.workload == workload_kind::rendezvous) return;
    if (is_timed() || !s_.expected.empty() || has_all_faults_) return;
    const duration earliest = s_.tuned.servers.any() ? options_act_after : 0s;
    add_interruptions(s_, earliest);
    fail_lookups_on_loop(earliest);
}

/// Such a failure may cost a watch. Periodic scans hide that, so the run needs barriers.
void run_draft::fail_lookups_on_loop(duration from) {
    if (s_.workload != workload_kind::folder || s_.tuned.barrier_pause_max == 0s) return;
    if (s_.faults.empty() || !world_.fork("calls on the loop").one_in(5)) return;
    add_fault(s_, from, fault_kind::fail_calls, no_node, s_.faulty - from).by =
        static_cast<std::int64_t>(failing_calls::lookups_on_loop);
}

/// Leaves out the runs whose checkers need a steady leader, or a sound machine.
void run_draft::prefer_leader() {
    tunables& t = s_.tuned;
    random_generator random = world_.fork("preferred leader");
    if (!can_prefer_leader(s_) || is_timed() || t.machine_flaw != 0 || !random.one_in(10)) return;
    t.preferred_leader = random.between(1, s_.nodes);
    if (random.one_in(4)) t.rival_leader = t.preferred_leader % s_.nodes + 1;
}

/// Without these reports, a run stands for nodes behind a proxy, or for a transport that cannot tell.
void run_draft::report_gone_peers() {
    random_generator random = world_.fork("gone reports");
    if (random.one_in(4)) return;
    s_.tuned.policies.reports_gone = true;
    if (!is_timed() && random.one_in(2)) s_.tuned.policies.false_gone_one_in = random.between(1, 4);
}

/// Leaves out the users of locks, who would release a lock before their close has returned.
void run_draft::report_closes_early() {
    tunables& t = s_.tuned;
    if (s_.workload != workload_kind::folder || t.lock_users != 0 || t.close_time_max != 0s) return;
    random_generator random = world_.fork("early closes");
    if (random.one_in(3)) t.close_time_max = draw(random, 100us, 50ms);
}

/// Among random edits, a user makes a tree, and later moves it out of the directory for a moment.
void run_draft::add_detours() {
    random_generator random = world_.fork("detours");
    if (s_.workload != workload_kind::folder || is_timed() || s_.edits.empty() || !random.one_in(6)) return;
    for (const std::string top : {"a", "x", "y"}) {
        const planned_edit beside = s_.edits[random.below(s_.edits.size())];
        if (beside.what.verb != edit_verb::any) continue;
        add_edit(beside.at, beside.node, {edit_verb::mkdir, top, {}});
        add_edit(beside.at, beside.node, {edit_verb::mkdir, top + "/b", {}});
        add_edit(beside.at + draw(random, 1ms, 2s), beside.node, {edit_verb::detour, top + "/b/c", {}});
    }
}

void run_draft::restore_a_host() {
    random_generator random = world_.fork("restored host");
    const auto fills = [](const fault& f) { return f.kind == fault_kind::fill_host; };
    if (std::ranges::any_of(s_.faults, fills) || s_.tuned.shared_disks != 0 || !random.one_in(4)) return;
    const duration age = draw(random, 500ms, 3s);
    add_fault(s_, 3s, fault_kind::restore_host, any_node(), age).by = random.one_in(2);
}

/// Leaves out the runs that compare the disks at fixed times, or count conflict copies.
void run_draft::inspect() {
    if (s_.workload == workload_kind::folder && s_.tuned.arrive_within == 0s && !s_.tuned.single_copies)
        s_.tuned.inspects = world_.fork("inspects").one_in(2);
}

/// Half of the readers hold only a part of the tree.
void run_draft::give_parts() {
    if (s_.tuned.parts != 0) return;
    random_generator random = world_.fork("readers with parts");
    for (node_id id(1); id.value <= s_.nodes; ++id.value)
        if (lists(s_.tuned.readers, id) && random.one_in(2)) s_.tuned.parts = 10 * s_.tuned.parts + id.value;
}

void run_draft::invite_with_roles() {
    s_.keys = true;
    tunables& t = s_.tuned;
    for (std::uint64_t id = 2; id <= s_.nodes; ++id) {
        add_fault(s_, static_cast<int>(id) * 300ms, fault_kind::invite);
        if (id == 2) continue;
        if (id == 3 && !random_.one_in(3)) t.witnesses = id;
        else if (!random_.one_in(3)) t.readers = 10 * t.readers + id;
        else if (random_.one_in(2)) t.learners = 10 * t.learners + id;
    }
}

void run_draft::add_edit(duration at, node_id node, edit_order what) {
    s_.edits.push_back({at, node, first_edit_number + s_.edits.size(), 0, std::move(what)});
}

void run_draft::add_edits(duration pause_max) {
    user_options users;
    users.pause_max = pause_max;
    for (node_id id(1); id.value <= s_.nodes; ++id.value)
        ranges::push_back(s_.edits, draw_edits(world_, id, users, s_.faulty));
}

void run_draft::add_copy(duration at, node_id node, std::uint64_t files, std::uint64_t bytes_each) {
    for (std::uint64_t file = 0; file < files; ++file)
        add_edit(at, node, {edit_verb::write, "copy" + std::to_string(file), {}, bytes_each});
}

void run_draft::add_thin_files() {
    draw_budgets(world_, s_.nodes, s_.tuned);
    node_options& node = s_.tuned.node;
    node.pack_bytes = 4 << 10;
    node.unused_bytes_max = 8 << 10;
    node.collect_after_bytes = 1 << 10;
    node.collect_again_after = 5s;
    const bool holds_files = random_.one_in(3);
    for (planned_edit& e : draw_large_edits(world_, s_.nodes, s_.tuned, s_.faulty, draw_mix(random_))) {
        if (holds_files && e.what.verb == edit_verb::write) e.what.held = draw(random_, 1ms, 500ms);
        s_.edits.push_back(std::move(e));
    }
}

void run_draft::vary_faults(std::initializer_list<part> parts) {
    if (random_.one_in(3) || is_only_slow(s_)) return;
    keep_few_kinds(s_);
    if (random_.one_in(2)) aim_at(one_of(random_, parts), s_);
}

void run_draft::add_faults(std::initializer_list<part> parts) {
    draw_unattended_node(world_, s_.nodes, s_.tuned, s_.edits);
    add_few_kinds(s_);
    if (random_.one_in(2)) aim_at(one_of(random_, parts), s_);
    if (random_.one_in(2)) return;
    // One node is away for long, so the majority has no node to spare.
    const node_id away = any_node();
    const duration at = draw(random_, 2s, s_.faulty);
    add_fault(s_, at, fault_kind::crash, away, draw(random_, 3s, s_.faulty));
    if (random_.one_in(2)) return;
    // The others restart before it is back.
    for (node_id id(1); id.value <= s_.nodes; ++id.value)
        if (id != away) add_fault(s_, s_.faulty - draw(random_, 1ms, 1s), fault_kind::crash, id, 1s);
}

}  // namespace lockstep::sim
