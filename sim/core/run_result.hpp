// The hooks passed to a run, and the run's result.
#pragma once

#include <sim/core/checker.hpp>
#include <sim/core/world.hpp>
#include <sim/faults/attendant.hpp>
#include <sim/faults/chance_counts.hpp>
#include <sim/faults/fault_plan.hpp>

#include <lockstep/base/probe.hpp>
#include <lockstep/base/time.hpp>

#include <array>
#include <bitset>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

struct run_hooks {
    std::function<void(std::string)> log;               ///< receives each node report as one line; may be empty
    trace_recorder* trace = nullptr;                    ///< must not be shared between runs; null disables tracing
    std::function<void(const ran_event&)> after_event;  ///< called after each event; may be empty
    std::function<void(world&)> prepare;                ///< called before the first event; may be empty
    std::vector<fault>* struck = nullptr;  ///< receives the faults that strike (struck_faults.hpp); may be null
};

/// The CPU cost of a run. Unlike the rest of the result, it is not deterministic.
struct run_cost {
    duration time{};
    std::uint64_t allocations = 0;  ///< 0 if allocations are not counted
};

/// The result of a run of any workload. Counters that do not apply to the workload stay 0.
struct run_result {
    failure outcome;
    run_cost cost;
    std::uint64_t trace_hash = 0;
    std::uint64_t events = 0;
    std::uint64_t messages = 0;   ///< frames that nodes gave to their transports
    std::uint64_t elections = 0;  ///< terms in which a leader was elected
    duration virtual_time{};
    fault_counts faults{};             ///< planned faults that took effect, by kind
    chance_counts chances;             ///< random faults
    std::uint64_t clocks_off = 0;      ///< machines that started with a clock offset or drift
    std::uint64_t committed = 0;       ///< log entries
    attendant_counts stops;            ///< nodes that stopped because of an injected fault and were restarted
    std::uint64_t wiped = 0;           ///< state directories wiped by a fault, or because the node refused to start
    std::uint64_t refused_damage = 0;  ///< faults skipped because too few undamaged disks would remain
    duration settled{};                ///< time taken to settle after the faults stopped
    std::array<std::uint64_t, probe_count> probes{};    ///< hit count of each probe
    std::array<std::uint64_t, checker_count> judged{};  ///< see world::judgements()

    // Folder workload.
    std::uint64_t edits = 0;
    std::uint64_t conflicts = 0;
    std::uint64_t contents = 0;        ///< distinct contents that users wrote and closed
    std::uint64_t compactions = 0;     ///< log compactions since each node's last start
    std::uint64_t installed = 0;       ///< snapshots installed
    std::uint64_t configurations = 0;  ///< configuration entries that reached a disk
    std::uint64_t collections = 0;     ///< collections of unused chunks since each node's last start
    std::uint64_t denials_named = 0;   ///< denied paths that a node listed in its status
    std::uint64_t roots_missed = 0;    ///< times that a node reported its root directory as missing
    std::uint64_t saves = 0;           ///< saves made by savers
    std::uint64_t races = 0;           ///< edits of a path that the node was working on
    std::uint64_t barriers = 0;        ///< barriers that passed
    std::uint64_t barriers_late = 0;   ///< barriers that did not pass in time, or whose node stopped
    std::uint64_t log_lines = 0;       ///< lines written by log writers
    std::uint64_t logs_open = 0;       ///< log writers' files that stayed open to the end

    // Turns workload.
    std::uint64_t armed_calls = 0;  ///< the calls, or syncs, that waiting crashes have counted

    // Consensus workload.
    std::uint64_t operations = 0;  ///< operations requested by clients
    std::uint64_t unanswered = 0;  ///< operations that timed out with an unknown outcome
    std::uint64_t undecided = 0;   ///< histories whose linearizability could not be decided within the limits

    // Machine workload.
    std::uint64_t upgrades = 0;        ///< nodes that got the newer version at their planned time
    std::uint64_t commands_alone = 0;  ///< commands that a scenario with `alone` applied
};

/// Counts the hits of each probe since construction. A process may have only one instance at a time.
class probe_counter {
public:
    probe_counter() {
        reached_ = {};
        recent_.reset();
        before_ = set_probe_handler([](probe p) noexcept {
            ++reached_[static_cast<std::size_t>(p)];
            recent_[static_cast<std::size_t>(p)] = true;
        });
    }
    ~probe_counter() { set_probe_handler(before_); }
    probe_counter(const probe_counter&) = delete;
    probe_counter& operator=(const probe_counter&) = delete;

    const std::array<std::uint64_t, probe_count>& counts() const noexcept { return reached_; }
    /// The probes that were reached since the last call.
    std::bitset<probe_count> take_recent() noexcept { return std::exchange(recent_, {}); }

private:
    static inline std::array<std::uint64_t, probe_count> reached_{};
    static inline std::bitset<probe_count> recent_;
    probe_handler before_;
};

}  // namespace lockstep::sim
