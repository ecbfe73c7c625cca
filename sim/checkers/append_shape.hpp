// Checks that appends are well formed. Entries follow prev_index without a gap, and their terms neither decrease nor
// exceed the message's term. If prev_index is committed, prev_term matches the sender's disk.
// Source: Ongaro 3.5; docs/internals/traps.md 22 (openraft #1795).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

namespace lockstep::sim {

class append_shape final : public onlooker {
public:
    append_shape(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void said(const seen_message& m) override {
        const auto* append = m.get<raft::append_request>();
        if (!append) return;
        const node_id node = m.what.from;
        log_position before{append->prev_index, append->prev_term};
        world_.judged(checker_id::append_shape);
        if (before.term > m.what.term)
            return wrong(node, "sends an append that follows an entry of a future term", before.index);
        for (const raft::entry& e : append->entries) {
            if (e.index != before.index + 1)
                return wrong(node, "sends an append with index " + std::to_string(e.index.value) +
                                       " directly after index " + std::to_string(before.index.value));
            if (e.term < before.term || e.term > m.what.term)
                return wrong(node,
                             "sends an entry of term " + std::to_string(e.term.value) + " after one of term " +
                                 std::to_string(before.term.value) + in_term(m.what.term),
                             e.index);
            before = {e.index, e.term};
        }
        // A leader never changes entries from before its term, so its disk can only lag behind its log.
        const auto held = record_.log(node).term_at(append->prev_index);
        if (held && *held != append->prev_term && append->prev_index <= record_.committed().index)
            wrong(node,
                  "sends previous term " + std::to_string(append->prev_term.value) +
                      " in an append, but its disk holds term " + std::to_string(held->value),
                  append->prev_index);
    }

private:
    const raft_record& record_;
};

}  // namespace lockstep::sim
