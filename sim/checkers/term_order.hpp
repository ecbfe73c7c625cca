// Checks that a node's durable term never decreases, even across restarts, and is at least the term of its last entry.
// A message must carry at least its sender's durable term.
// Source: Ongaro 3.3; docs/internals/traps.md 4, 10, "Raft: always".
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <map>

namespace lockstep::sim {

class term_order final : public onlooker {
public:
    term_order(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void persisted(const seen_write& w) override {
        lockstep::term& before = durable_[w.node];
        world_.judged(checker_id::term_order);
        if (w.what.term < before)
            wrong(w.node, "went back from the durable term " + std::to_string(before.value) + " to " +
                              std::to_string(w.what.term.value));
        before = w.what.term;
        if (w.log.last_term() > w.what.term)
            wrong(w.node,
                  "holds an entry of term " + std::to_string(w.log.last_term().value) + ", above its durable term " +
                      std::to_string(w.what.term.value),
                  w.log.last());
    }
    void wiped(node_id node) override { durable_.erase(node); }

    void said(const seen_message& m) override {
        if (m.get<raft::forwarded_proposal>() || m.get<raft::read_request>() || m.get<raft::read_reply>())
            return;  // these messages carry no term
        const auto* reply = m.get<raft::vote_reply>();
        if (reply && reply->pre && reply->granted) return;  // carries the term that was asked for
        const lockstep::term durable = record_.log(m.what.from).term();
        if (m.what.term < durable)
            wrong(m.what.from, "sends a message" + in_term(m.what.term) + ", but its durable term is " +
                                   std::to_string(durable.value));
    }

private:
    const raft_record& record_;
    std::map<node_id, lockstep::term> durable_;
};

}  // namespace lockstep::sim
