// Election safety: a node acts as leader of a term only if a majority durably voted for it in that term. Hence a term
// has at most one leader. Also checks that no message has the empty id as its sender or receiver.
// Source: Ongaro and Ousterhout, figure 3; docs/internals/traps.md 12.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <map>

namespace lockstep::sim {

class election_safety final : public onlooker {
public:
    election_safety(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void said(const seen_message& m) override {
        const node_id node = m.what.from;
        if (node == no_node || m.what.to == no_node) return wrong(node, "sends a message from or to the empty id");
        if (!m.get<raft::append_request>() && !m.get<raft::heartbeat>() && !m.get<raft::snapshot_offer>() &&
            !m.get<raft::timeout_now>())
            return;
        lockstep::term& known = leads_[node];
        if (known == m.what.term) return;
        world_.judged(checker_id::election_safety);
        const node_id elected = record_.winner(m.what.term);
        if (elected == node) known = m.what.term;
        else if (elected == no_node)
            wrong(node, "acts as leader without a majority of durable votes" + in_term(m.what.term));
        else
            wrong(node,
                  "acts as leader, but node " + std::to_string(elected.value) + " was elected" + in_term(m.what.term));
    }

private:
    const raft_record& record_;
    std::map<node_id, lockstep::term> leads_;
};

}  // namespace lockstep::sim
