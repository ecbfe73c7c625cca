#include <sim/all/interruptions.hpp>

#include <sim/all/fault_mix.hpp>
#include <sim/faults/call_faults.hpp>

#include <algorithm>
#include <array>
#include <chrono>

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
        if (from_ >= s_.faulty || random_.one_in(s_.workload == workload_kind::groups ? 8 : 3)) return;
        if (s_.workload == workload_kind::folder && !random_.one_in(3)) hasten_upkeep();
        if (random_.one_in(8)) add_lasting(fault_kind::crash_in_calls);
        else if (!random_.one_in(8)) fail_calls();
        if (random_.one_in(3)) break_links();
        if (s_.workload != workload_kind::consensus && random_.one_in(4)) add_stops();
    }

private:
    fault& add_lasting(fault_kind kind) { return add_fault(s_, from_, kind, no_node, s_.faulty - from_); }
    fault& add_cued(duration at, cue_moment moment, fault_kind kind) {
        fault& f = add_fault(s_, at, kind, no_node, draw(random_, 1ms, 300ms));
        f.who.it = true;
        f.when = cue_of(moment);
        return f;
    }

    /// With the usual sizes, a run seldom begins a segment or compacts its journal.
    void hasten_upkeep() {
        s_.tuned.policies.log.segment_size = random_.between(8, 12) << 10;
        s_.tuned.node.journal_bytes_min = random_.between(1, 8) << 10;
    }

    void fail_calls() {
        using enum failing_calls;
        const auto which =
            one_of(random_, std::array{syncs, syncs, syncs, changes, changes, changes, allocations, lookups, lookups});
        add_lasting(fault_kind::fail_calls).by = static_cast<std::int64_t>(which);
        // Few runs have groups, so these fail two kinds of calls more often than not.
        if (s_.workload == workload_kind::groups && !random_.one_in(3))
            add_lasting(fault_kind::fail_calls).by = static_cast<std::int64_t>(which == syncs ? changes : syncs);
    }

    void break_links() {
        s_.tuned.messages = false;  // that model has no connections
        add_lasting(fault_kind::break_links);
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
