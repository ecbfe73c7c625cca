// Checks that a running node works with the last configuration of its log, also after a restart, a truncation or the
// installation of a snapshot. With any other, it may count a quorum that does not overlap those of its peers.
// Source: Ongaro 4.1; docs/internals/traps.md 30 (camunda #58304).
#pragma once

#include <sim/checkers/raft_record.hpp>
#include <sim/core/world.hpp>

#include <lockstep/raft/core.hpp>

#include <functional>
#include <string>
#include <utility>

namespace lockstep::sim {

class configuration_in_force final : public checker {
public:
    /// Returns the core of a node, or null if it has none.
    using find_core = std::function<const raft::core*(node_id)>;

    configuration_in_force(const raft_record& record, find_core core) : record_(record), core_(std::move(core)) {}

    void after_event(world& w) override {
        if (++events_ % every != 0) return;
        for (node_id id(1); id.value <= record_.size(); ++id.value)
            if (const raft::core* core = core_(id)) check(w, id, *core);
    }

private:
    static constexpr std::uint64_t every = 32;

    /// Waits until the node's whole log is on its disk, where the record has read it.
    void check(world& w, node_id id, const raft::core& core) const {
        const durable_log& disk = record_.log(id);
        const log_position end{disk.last(), disk.last_term()};
        if (core.last_index() != end.index || core.term_at(end.index) != end.term) return;
        const log_index used = core.configuration().index, wanted = record_.configurations().at(end).index;
        w.judged(checker_id::configuration_in_force);
        if (used == wanted) return;
        w.fail(exit_class::correctness, "node " + std::to_string(id.value) + " uses the configuration of index " +
                                            std::to_string(used.value) + ", but the last one in its log has index " +
                                            std::to_string(wanted.value));
    }

    const raft_record& record_;
    find_core core_;
    std::uint64_t events_ = 0;
};

}  // namespace lockstep::sim
