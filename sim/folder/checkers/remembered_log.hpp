// Checks that a node remembers outside its log what it has stored and applied. At rest, its durable note names the end
// of its log and its last applied entry. And a note never costs a node with a sound disk its vote.
// The fault `rot-last-write` shows that a node acts on the note: the consensus checkers then count it as wiped.
// Source: docs/operating/backups.md; Alagappan et al., Protocol-aware recovery for consensus-based storage, 2018.
#pragma once

#include <sim/checkers/raft_record.hpp>
#include <sim/computer/machine.hpp>
#include <sim/disk/last_write.hpp>

#include <lockstep/raft/core.hpp>

#include <chrono>
#include <functional>

namespace lockstep::sim {

class remembered_log {
public:
    remembered_log(world& w, const raft_record& record) : world_(w), record_(record) {}

    /// Call before each start of a node whose state no fault has hit.
    void starts(machine& m) {
        if (!stored_by(m).keeps(durable_note(m.disk(), m.options().state).promise))
            world_.fail(exit_class::correctness, node_name(m.id()) + " has noted more than its log holds");
    }

    /// Call once the cluster has settled. Lets time pass. `core` returns null while the node is down.
    void await_rest(machine& m, const std::function<const raft::core*()>& core) {
        const auto is_noted = [&] {
            if (!core()) return true;
            const log_note note = durable_note(m.disk(), m.options().state);
            return note.promise.keeps(stored_by(m)) && note.applied.index >= core()->applied_index();
        };
        if (world_.failed()) return;
        world_.judged(checker_id::remembered_log);
        if (!is_noted() && !world_.run_until(is_noted, world_.now() + patience))
            world_.fail(exit_class::liveness,
                        node_name(m.id()) + " is at rest, and has not noted how far its log has got");
    }

private:
    static constexpr duration patience = std::chrono::seconds(20);

    log_promise stored_by(const machine& m) const {
        const durable_log& log = record_.log(m.id());
        return log_promise::of(log.term(), log.voted_for(), {log.last(), log.last_term()});
    }

    world& world_;
    const raft_record& record_;
};

}  // namespace lockstep::sim
