#include <sim/faults/fault_mix.hpp>

#include <array>
#include <chrono>
#include <iterator>
#include <set>
#include <string_view>
#include <vector>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t few_kinds_max = 3;

/// Names of messages and of probes.
std::vector<std::string_view> moments_of(part target) {
    switch (target) {
        case part::consensus:
            return {"vote_request", "vote_reply",         "append_request",
                    "append_reply", "forwarded_proposal", "read_request",
                    "read_reply",   "tail_truncated",     "elected_with_uncommitted_tail"};
        case part::snapshots:
            return {"snapshot_offer",
                    "snapshot_query",
                    "snapshot_answer",
                    "chunk_query",
                    "chunk_answer",
                    "log_begun_anew",
                    "follower_left_behind_by_cut"};
        case part::transfers:
            return {"chunk_query", "chunk_answer", "prepare_query", "prepare_answer", "append_waited_for_content"};
        case part::spares:
            return {"prepare_answer",       "chunk_answer",        "append_request", "committed_content_passed",
                    "retired_file_shelved", "content_file_packed", "spare_dropped",  "spare_made",
                    "spare_cloned",         "twin_extended"};
        case part::writer:
            return {"append_reply", "edit_kept_beside",       "edit_before_exchange", "displaced_file_still_open",
                    "entry_parked", "file_changed_while_read"};
        case part::barriers:
            return {"barrier_query", "barrier_answer", "barrier_verdict", "synced_query", "synced_report"};
        case part::locks:
            return {"forwarded_proposal", "lock_released", "lock_expiry_proposed", "lock_eviction_proposed",
                    "lock_renewed_by_note"};
        case part::members:
            return {"member_message", "holdings_query", "holdings_answer", "timeout_now", "vote_request"};
    }
    return {};
}

cue draw_cue(random_generator& random, std::string_view moment) {
    const auto message = cue_named(random.one_in(2) ? cue_verb::sends : cue_verb::gets, moment);
    return message ? *message : cue_named(cue_verb::reaches, moment).value();
}

void draw_arguments(random_generator& random, fault& f) {
    const fault_grammar& grammar = fault_grammars[static_cast<std::size_t>(f.kind)];
    if (grammar.lasts || f.kind == fault_kind::crash || f.kind == fault_kind::cut)
        f.lasts = draw(random, 5ms, random.one_in(4) ? 5s : 500ms);
    if (grammar.by) f.by = static_cast<std::int64_t>(random.between(1, f.kind == fault_kind::full ? 8000 : 4));
    if (f.kind == fault_kind::cut) f.one_way = random.one_in(2);
    if (f.kind != fault_kind::crash) return;
    f.how = random.one_in(2) ? crash_kind::power : crash_kind::process;
    f.at_sync = random.one_in(2);
    if (f.at_sync) f.call = random.between(1, 10);
}

/// In some runs, one node loses its state or gets an older one. Restored files could remove a mount point.
void add_lost_state(scenario& s) {
    random_generator random = world(s.seed).fork("lost state");
    if (s.keys || s.tuned.state_apart || s.tuned.mounts != 0 || s.tuned.servers.any() || !random.one_in(6)) return;
    const fault_kind kind = random.one_in(2) ? fault_kind::wipe : fault_kind::restore;
    const duration at = draw(random, s.faulty / 8, s.faulty / 2);
    const node_id node(random.between(1, s.nodes));
    fault& f = add_fault(s, at, kind, node, draw(random, 10ms, s.faulty / 5));
    if (kind == fault_kind::restore) f.by = random.one_in(2);
    // The start after the one that finds the loss must be an ordinary one again.
    const duration later = draw(random, s.faulty * 3 / 4, s.faulty * 7 / 8);
    add_fault(s, later, fault_kind::crash, node, s.faulty / 8).how = crash_kind::process;
}

}  // namespace

fault& add_fault(scenario& s, duration at, fault_kind kind, node_id node, duration lasts) {
    fault& f = s.faults.emplace_back();
    f.at = at;
    f.kind = kind;
    f.lasts = lasts;
    f.from_whom.others = kind == fault_kind::cut;
    if (node != no_node) f.who.ids = {node};
    return f;
}

void keep_few_kinds(scenario& s) {
    random_generator random = world(s.seed).fork("few kinds");
    std::set<fault_kind> kinds;
    for (const fault& f : s.faults)
        if (!is_of_members(f.kind)) kinds.insert(f.kind);
    while (kinds.size() > few_kinds_max)
        kinds.erase(std::next(kinds.begin(), static_cast<std::ptrdiff_t>(random.below(kinds.size()))));
    std::erase_if(s.faults, [&](const fault& f) { return !is_of_members(f.kind) && !kinds.contains(f.kind); });
}

void add_few_kinds(scenario& s) {
    using enum fault_kind;
    using r = fault_rates;
    constexpr std::pair<fault_kind, duration r::*> choices[] = {{crash, &r::crash_every},
                                                                {crash, &r::crash_every},
                                                                {cut, &r::cut_every},
                                                                {cut, &r::cut_every},
                                                                {reset, &r::reset_every},
                                                                {full, &r::full_every},
                                                                {pause, &r::pause_every},
                                                                {deny, &r::deny_every},
                                                                {root_gone, &r::root_gone_every},
                                                                {stall_disk, &r::stall_disk_every},
                                                                {rot, &r::rot_every},
                                                                {rot_last_write, &r::rot_last_write_every},
                                                                {full, &r::full_every},
                                                                {fail_sync, &r::fail_sync_every},
                                                                {start_copy, &r::start_copy_every}};
    const world w(s.seed);
    random_generator random = w.fork("frequent kinds");
    fault_rates rates;
    rates.aimed_one_in = 5;
    rates.room_max = 2000;
    if (random.one_in(2)) rates.down_max = rates.cut_max = 12s;
    if (s.tuned.mounts != 0) rates.unmount_every = rates.cover_every = 6s;
    std::set kinds{unmount, cover};
    if (s.tuned.state_apart) {
        kinds.insert(root_gone);
        rates.root_gone_every = 4s;
    }
    for (std::uint64_t left = random.between(0, few_kinds_max); left > 0; --left) {
        const auto [kind, every] = one_of(random, choices);
        if (damages(kind) && s.tuned.state_apart) continue;  // see draw_state_apart()
        if (needs_connections(kind)) s.tuned.messages = false;
        kinds.insert(kind);
        rates.*every = draw(random, 1s, 6s);
    }
    std::ranges::copy_if(fault_drawer(w, s.nodes, s.faulty, rates).draw(), std::back_inserter(s.faults),
                         [&](const fault& f) { return kinds.contains(f.kind); });
    add_lost_state(s);
    // A start must cope with a disk that is still full or hidden.
    for (const fault& lasting : std::vector(s.faults)) {
        if ((lasting.kind != full && lasting.kind != cover) || !random.one_in(2)) continue;
        const duration at = lasting.at + draw(random, 0ms, lasting.lasts / 2);
        if (at >= s.faulty) continue;
        fault& restart = add_fault(s, at, crash);
        restart.who = lasting.who;
        restart.how = crash_kind::process;
        restart.lasts = lasting.lasts / 4;
    }
}

void aim_at(part target, scenario& s) {
    using enum fault_kind;
    constexpr fault_kind choices[] = {reset, reset, reset,      crash,      crash,     crash,
                                      cut,   pause, stall_disk, fail_write, fail_sync, full};
    random_generator random = world(s.seed).fork("aimed faults");
    const std::array kinds{one_of(random, choices), one_of(random, choices)};
    const std::vector<std::string_view> moments = moments_of(target);
    for (std::uint64_t left = random.between(4, 16); left > 0; --left) {
        const fault_kind kind = one_of(random, kinds);
        fault& f = add_fault(s, draw(random, 1ms, s.faulty), kind);
        f.who.it = true;
        f.when = draw_cue(random, one_of(random, moments));
        draw_arguments(random, f);
        if (kind == reset) s.tuned.messages = false;  // that model has no connections
    }
}

}  // namespace lockstep::sim
