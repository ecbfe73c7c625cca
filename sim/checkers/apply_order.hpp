// Checks that a process applies each index once and in order, starting after the snapshot on its disk. It may skip only
// entries that an installed snapshot covers. A snapshot must be durable before it is installed, and there must be no
// gap between the snapshot and the durable log.
// Source: Ongaro 5; docs/internals/traps.md 37 (tikv #12618), 38 (openraft #2116), "Raft: always".
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <map>

namespace lockstep::sim {

class apply_order final : public onlooker {
public:
    apply_order(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void started(node_id node, log_position snapshot) override {
        applied_[node] = snapshot.index;
        const log_index base = record_.log(node).base().index;
        if (base > snapshot.index)
            wrong(node,
                  "starts from a snapshot at index " + std::to_string(snapshot.index.value) +
                      ", but its log has its base",
                  base);
    }
    void resumed(node_id node, log_index bookmark) override { applied_[node] = bookmark; }
    void applied(const seen_apply& a) override {
        log_index& last = applied_[a.node];
        world_.judged(checker_id::apply_order);
        if (a.entry.index != last + 1)
            wrong(a.node, "applied out of order: index " + std::to_string(last.value) + " was followed by the entry",
                  a.entry.index);
        last = a.entry.index;
    }
    void installed(node_id node, log_position at, std::uint64_t) override {
        log_index& last = applied_[node];
        if (at.index <= last)
            wrong(node,
                  "installed a snapshot that is not newer than its applied index " + std::to_string(last.value) + ",",
                  at.index);
        // A machine is replaced on its lane. The next snapshot may have become durable meanwhile.
        const log_position durable = record_.snapshot(node);
        if (durable != at && durable.index <= at.index)
            wrong(node, "installed a snapshot that is not on its disk", at.index);
        last = at.index;
    }
    void persisted(const seen_write& w) override {
        const log_index kept = record_.snapshot(w.node).index;
        if (w.what.base && w.what.base->index > kept)
            wrong(w.node, "compacted its log beyond its durable snapshot of index " + std::to_string(kept.value) + ",",
                  w.what.base->index);
    }

private:
    const raft_record& record_;
    std::map<node_id, log_index> applied_;
};

}  // namespace lockstep::sim
