// Checks the local reads of a node across its restarts:
// - they never go back, unless its power or its disk has failed;
// - after a clean stop, they also show all that the node had answered;
// - on a node that has caught up, they show all that any node had applied before its start.
// Source: openraft #881, #1511.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/computer/machine.hpp>

#include <cstddef>
#include <cstdint>
#include <map>

namespace lockstep::sim {

/// A state is described by the number of its commands.
class lasting_reads final : public onlooker {
public:
    using onlooker::onlooker;

    /// `history` is the state of the node that is furthest ahead.
    void starts(machine& m, std::size_t history) {
        node_record& node = nodes_[m.id()];
        node.history_at_start = history;
        node.mishaps_at_start = mishaps_of(m);
    }
    /// `had_caught_up` is the node's status at the beginning of the read.
    void shows(machine& m, std::size_t commands, bool had_caught_up) {
        const node_record& node = nodes_[m.id()];
        world_.judged(checker_id::lasting_reads);
        if (had_caught_up && commands < node.history_at_start)
            return wrong(m.id(), "claims to have caught up, but lacks a command from before its start");
        if (commands < owed_by(m)) return wrong(m.id(), "shows an older state than before its restart");
        must_keep(m, commands);
    }
    void must_keep(machine& m, std::size_t commands) {
        if (commands < owed_by(m)) return;
        node_record& node = nodes_[m.id()];
        node.kept = commands;
        node.mishaps_before_kept = node.mishaps_at_start;
    }

    // What may cost a node the writes that it has not synced.
    static std::uint64_t mishaps_of(machine& m) {
        return m.counts().power_losses + m.counts().wiped + m.counts().failed_calls + m.disk().refused_for_room();
    }
    static bool is_damaged(const machine& m) {
        const damage_counts& c = m.damage().counts();
        return c.rotten_bits + c.rotten_reads + c.spoiled_sectors + c.astray_writes != 0;
    }

private:
    struct node_record {
        std::size_t history_at_start = 0;
        std::uint64_t mishaps_at_start = 0;
        std::size_t kept = 0;
        std::uint64_t mishaps_before_kept = 0;  ///< any later one may have cost the node its note
    };

    std::size_t owed_by(machine& m) {
        const node_record& node = nodes_[m.id()];
        return mishaps_of(m) == node.mishaps_before_kept && !is_damaged(m) ? node.kept : 0;
    }

    std::map<node_id, node_record> nodes_;
};

}  // namespace lockstep::sim
