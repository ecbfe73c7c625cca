#include <sim/all/interruptions.hpp>

#include <sim/faults/call_faults.hpp>
#include <sim/faults/fault_mix.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <set>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

class interruptions {
public:
    /// In most runs, the frequent steps are counted for a while first, so that the rare ones stand out.
    interruptions(scenario& s, duration earliest) : s_(s), random_(world(s.seed).fork("interruptions")) {
        from_ = std::max(earliest, random_.one_in(s.workload == workload_kind::groups ? 3 : 6)
                                       ? 0s
                                       : draw(random_, s.faulty / 10, s.faulty / 3));
    }

    void add() {
        add_lasting_troubles();
        if (from_ >= s_.faulty || random_.one_in(s_.workload == workload_kind::groups ? 8 : 4)) return;
        if (s_.workload == workload_kind::folder && !random_.one_in(3)) favour_rare_paths();
        if (random_.one_in(8)) add_lasting(fault_kind::crash_in_calls);
        else if (!random_.one_in(8)) fail_calls();
        if (random_.one_in(3)) break_links();
        if (s_.workload != workload_kind::consensus && random_.one_in(4)) add_stops();
        if (s_.workload == workload_kind::folder && random_.one_in(has_budgets(s_.tuned) ? 2 : 6))
            fill_at_rare_places();
    }

private:
    fault& add_lasting(fault_kind kind) { return add_fault(s_, from_, kind, no_node, s_.faulty - from_); }
    fault& add_cued(duration at, cue_moment moment, fault_kind kind) {
        fault& f = add_fault(s_, at, kind, no_node, draw(random_, 1ms, 300ms));
        f.who.it = true;
        f.when = cue_of(moment);
        return f;
    }

    /// Single failed calls and stalled jobs are over before most work has met them.
    void add_lasting_troubles() {
        random_generator random = world(s_.seed).fork("lasting troubles");
        if (random.one_in(s_.workload == workload_kind::groups ? 2 : 5))
            s_.tuned.runtime.slow_lane =
                random.one_in(2) ? static_cast<std::uint64_t>(lane::log) + 1 : random.between(1, lane_count);
        if (!random.one_in(4)) return;
        for (duration at = from_; at < s_.faulty; at += draw(random, 500ms, 3s)) {
            const node_id node(random.between(1, s_.nodes));
            add_fault(s_, at, fault_kind::fail_calls, node, draw(random, 10ms, 1s)).by =
                static_cast<std::int64_t>(failing_calls::all_opens);
        }
    }

    /// With the usual sizes, a run seldom begins a segment or compacts its journal. Few runs leave removed files to the
    /// sweeper, clone files, sync a volume, or replace a file in steps.
    void favour_rare_paths() {
        tunables& t = s_.tuned;
        t.policies.log.segment_size = random_.between(8, 12) << 10;
        t.node.journal_bytes_min = random_.between(1, 8) << 10;
        if (random_.one_in(5)) t.node.batch_actions_max = random_.between(1, 4);
        if (has_budgets(t) && t.links.bytes_per_second == 0 && random_.one_in(2)) t.disks_without_clones = 0;
        if (random_.one_in(3)) t.many_files = 2;
        if (!t.servers.any() && t.unstamped_disks == 0 && random_.one_in(3)) t.disks_without_exchange = s_.nodes;
    }

    void fail_calls() {
        using enum failing_calls;
        constexpr std::array kinds{syncs, syncs, syncs, syncs, changes, changes, changes, allocations, lookups};
        std::set<failing_calls> chosen;
        // Few runs have groups or a machine on disk, so these fail more kinds of calls.
        for (int left = s_.workload == workload_kind::groups || s_.tuned.machine_on_disk ? 3 : 2; left != 0; --left)
            chosen.insert(one_of(random_, kinds));
        for (const failing_calls which : chosen)
            add_lasting(fault_kind::fail_calls).by = static_cast<std::int64_t>(which);
    }

    void break_links() {
        s_.tuned.messages = false;  // that model has no connections
        add_lasting(fault_kind::break_links);
        // So a connection may break while a sender waits for room, or a write for the socket.
        if (random_.one_in(2)) s_.tuned.transport.bulk_queue_bytes_max = 1;
        if (s_.tuned.links.bytes_per_second == 0 && random_.one_in(2)) s_.tuned.network.buffer_max = 4 << 10;
        // Otherwise the peer's connection makes up for one that is never dialled again.
        if (allows_firewall() && random_.one_in(2)) s_.tuned.network.behind_firewall = random_.between(1, s_.nodes);
    }

    /// Newcomers, removed nodes and copies need to dial their peers.
    bool allows_firewall() const {
        const auto dials_in = [](const fault& f) {
            return needs_spares(f.kind) || f.kind == fault_kind::remove || f.kind == fault_kind::start_copy;
        };
        return s_.workload != workload_kind::groups && !s_.keys && std::ranges::none_of(s_.faults, dials_in);
    }

    /// Rare work often ends in a write that is frequent, and so is seldom chosen to fail.
    void fill_at_rare_places() {
        for (auto left = random_.between(8, 24); left != 0; --left)
            add_cued(draw(random_, from_, s_.faulty), cue_moment::rare_probe, fault_kind::full).by = 0;
    }

    /// A power failure at the next start shows what a clean stop has left unsynced.
    void add_stops() {
        using enum cue_moment;
        if (s_.tuned.machine_flaw != 0) return;
        for (auto left = random_.between(4, 12); left != 0; --left) {
            const duration at = draw(random_, from_, s_.faulty);
            add_cued(at, one_of(random_, std::array{rare_call, rare_message, rare_probe}), fault_kind::hand_over);
            if (random_.one_in(2)) add_cued(at, start, fault_kind::crash).how = crash_kind::power;
        }
    }

    scenario& s_;
    random_generator random_;
    duration from_;
};

}  // namespace

void add_interruptions(scenario& s, duration earliest) { interruptions(s, earliest).add(); }

}  // namespace lockstep::sim
