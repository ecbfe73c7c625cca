// A scenario describes a run: its configuration, and the schedule of its faults and workload. draw_scenario generates
// one from a seed. A failing scenario can be shrunk (shrink.hpp), saved as text and replayed. On replay, the seed only
// determines details such as delays and the action of each numbered edit. Format: docs/scenarios.md.
#pragma once

#include <sim/core/expectation.hpp>
#include <sim/core/tunables.hpp>
#include <sim/faults/draw_faults.hpp>
#include <sim/folder/turns/story_step.hpp>
#include <sim/user_machine/script/script_line.hpp>

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

enum class workload_kind : std::uint8_t {
    folder,      ///< users edit replicated directories
    consensus,   ///< clients propose to replicated state machines, and read
    machine,     ///< clients use a `cluster` of a plain struct, with snapshots, sessions and changes of members
    rendezvous,  ///< machines with one list of names and one secret form a cluster, and lose their volumes
    groups,      ///< each machine is a host of several groups, which share its log and its connections
    turns,       ///< users take turns in a replicated directory, which must equal a model
    service,     ///< the user's coroutines call a `cluster` on each machine; only check_service() runs it
};

struct scenario {
    workload_kind workload = workload_kind::folder;
    std::uint64_t seed = 0;
    std::uint64_t nodes = 3;  ///< machines
    bool keys =
        false;  ///< the first machine founds a cluster with keys, and the others are spare; else all found an open one
    /// If not 0, this many machines found an open cluster by the option `founders`, and the others are spare.
    std::uint64_t founders = 0;
    duration faulty = std::chrono::seconds(20);  ///< length of the phase with workload and faults
    duration calm = std::chrono::seconds(120);   ///< time limit for settling after that phase
    std::set<node_id> without;                   ///< nodes left out until the remaining majority has settled
    bool without_power = false;                  ///< whether those nodes are powered off rather than partitioned
    duration idle{};                             ///< length of a final phase in which the cluster must stay idle
    tunables tuned;
    std::vector<fault> faults;                  ///< sorted by time
    std::vector<planned_edit> edits;            ///< sorted by time
    std::vector<planned_operation> operations;  ///< sorted by time
    std::vector<expectation> expected;          ///< sorted by time
    /// The number of seeds after `seed` in the scenario's range (seed_range.hpp). A single run uses only `seed`.
    std::uint64_t more_seeds = 0;
    /// If not 0, no cluster runs: the user's machine gets up to this many commands (user_machine/lone_run.hpp).
    std::uint64_t alone = 0;
    std::vector<story_step> story;  ///< only for the workload `turns`
    std::string state_machine{};    ///< for the workload `machine`: the name of the user's type, if it is known
    /// If not empty, no cluster runs: the user's machine gets exactly these steps.
    std::vector<detail::script_line> script{};
};

/// The `state_machine` of lockstep-sim.
inline constexpr const char* built_in_machine = "built-in";
inline constexpr std::uint64_t scenario_seeds_max = 1'000'000;
inline constexpr std::uint64_t scenario_alone_max = 1'000'000;

/// Options for generating a scenario from a seed.
struct drawing {
    workload_kind workload = workload_kind::folder;
    std::optional<std::uint64_t> nodes = {};  ///< if unset, three; swarm runs sometimes draw another number
    duration faulty = std::chrono::seconds(20);
    duration calm = std::chrono::seconds(120);
    bool faults = true;  ///< if false, the workload runs without faults
    /// Vary all options and use every kind of fault. If false, only a few sizes vary. Folder runs then have basic
    /// faults such as crashes, partitions and full disks; consensus runs also have the other process, network and clock
    /// faults.
    bool swarm = false;
    /// Change the members. If false, one folder run in three does with `swarm`, and every other run of a machine.
    bool members = false;
    /// Give the nodes of a folder budgets for spares. If false, every other run has them with `swarm`.
    bool budgets = false;
};

/// The nodes that vote from the beginning, and those that may join later.
inline std::vector<node_id> founders_of(const scenario& s) {
    std::vector<node_id> nodes;
    const std::uint64_t open = s.founders != 0 ? s.founders : s.nodes;
    for (std::uint64_t id = 1; id <= (s.keys ? 1 : open); ++id) nodes.push_back(node_id(id));
    return nodes;
}
inline std::vector<node_id> spares_of(const scenario& s) {
    std::vector<node_id> nodes;
    for (std::uint64_t id = founders_of(s).size() + 1; id <= s.nodes; ++id) nodes.push_back(node_id(id));
    return nodes;
}

inline bool can_prefer_leader(const scenario& s) {
    return s.workload != workload_kind::consensus && s.workload != workload_kind::rendezvous &&
           s.workload != workload_kind::turns && s.workload != workload_kind::service;
}

/// A pure function of its arguments.
LOCKSTEP_DECL scenario draw_scenario(std::uint64_t seed, const drawing& how);

/// Formats a scenario as text, omitting tunables that have their default values.
LOCKSTEP_DECL std::string to_text(const scenario& s);
/// Formats one line of a scenario.
LOCKSTEP_DECL std::string line_of(const fault& f);
LOCKSTEP_DECL std::string line_of(const planned_edit& e);
LOCKSTEP_DECL std::string line_of(const story_step& step);

struct parsed_scenario {
    scenario what;
    std::string wrong;      ///< error message, such as "line 3: ..."; empty on success
    std::string example{};  ///< a valid line like the refused one, if that was malformed

    std::string refusal() const { return example.empty() ? wrong : wrong + ". A valid line: " + example; }
};
LOCKSTEP_DECL parsed_scenario parse_scenario(std::string_view text);

/// Formats a duration in seconds, such as "1.5s". parse_duration() also accepts other units: "20ms", "7us", "3ns".
LOCKSTEP_DECL std::string to_text(duration d);
LOCKSTEP_DECL bool parse_duration(std::string_view text, duration& out);

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/core/impl/draw_scenario.ipp>
#include <sim/core/impl/scenario.ipp>
#include <sim/core/impl/scenario_parser.ipp>
#endif
