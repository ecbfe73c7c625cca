// One step of a story: a line `then ...` of the workload `turns`. A step has no time, and begins when the step before it
// is over. Format: docs/internals/simulator.md.
#pragma once

#include <sim/folder/users/edit_order.hpp>

#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <string_view>
#include <vector>

namespace lockstep::sim {

enum class story_verb : std::uint8_t {
    edit,
    race,  ///< two concurrent edits; the first is committed first
    barrier,
    wait,
    crash,
    stop,  ///< as on SIGTERM
    start,
    cut,
    mend,
    slow_clock,  ///< the node's clock goes back by an hour
    set_clock,
    remove_journal,
    flip_in_journal,
    shorten_journal,
};
inline constexpr std::string_view story_verb_names[] = {
    "edit", "race",       "barrier",   "wait",           "crash",           "stop",           "start", "cut",
    "mend", "slow-clock", "set-clock", "remove-journal", "flip-in-journal", "shorten-journal"};

/// All but the first are power failures. They differ in the unsynced changes that the disk keeps.
enum class outage : std::uint8_t {
    process,
    power,  ///< each change is kept, lost or torn by chance
    keeping_all,
    keeping_state,
    keeping_files,
    keeping_names,  ///< and attributes, but no bytes
    keeping_nothing,
};
inline constexpr std::string_view outage_names[] = {"process",
                                                    "power",
                                                    "power-keeping-all",
                                                    "power-keeping-state",
                                                    "power-keeping-files",
                                                    "power-keeping-names",
                                                    "power-keeping-nothing"};

struct story_step {
    story_verb verb = story_verb::wait;
    node_id node{};
    edit_order edit{};
    node_id rival{};  ///< makes the second edit of a race
    edit_order rival_edit{};
    duration time{};
    outage how = outage::process;
    std::uint64_t call = 0;  ///< unless it is 0, the crash waits for this call of the node, and the story goes on
    bool at_sync = false;    ///< `call` counts only syncs
    bool restarts = false;   ///< the rival restarts before its edit is committed, while a third node is down
    /// If the rival has further edits, its node is stopped during all of them.
    std::vector<edit_order> later_edits{};
    friend bool operator==(const story_step&, const story_step&) = default;
};

inline bool is_story_edit(const edit_order& edit) {
    using enum edit_verb;
    for (const edit_verb verb :
         {write, save, append, copy, remove, remove_tree, mkdir, move, symlink, chmod, touch, chown, setfacl, setfattr})
        if (edit.verb == verb) return edit.held == duration::zero();
    return false;
}

}  // namespace lockstep::sim
