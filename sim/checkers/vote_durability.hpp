// Checks that a node votes once per term. A durable vote never changes within its term, despite role changes and
// restarts. Term and vote form one record, which must be durable before the node grants a vote or requests votes. A
// founder whose disk was wiped does not vote until the members change. After that it cannot know whether its vote
// counts, and election_safety checks that no candidate counts it.
// Source: Ongaro 3.4, 3.8; docs/internals/traps.md 1, 2, 3, 31.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <map>
#include <set>

namespace lockstep::sim {

class vote_durability final : public onlooker {
public:
    vote_durability(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void persisted(const seen_write& w) override {
        raft::hard_state& before = durable_[w.node];
        if (w.what.term == before.term && before.voted_for != no_node && w.what.voted_for != before.voted_for)
            wrong(w.node, "changed its durable vote from node " + std::to_string(before.voted_for.value) + " to node " +
                              std::to_string(w.what.voted_for.value) + in_term(w.what.term));
        before = {w.what.term, w.what.voted_for};
    }
    void wiped(node_id node) override { durable_.erase(node); }

    void said(const seen_message& m) override {
        const auto* request = m.get<raft::vote_request>();
        const auto* reply = m.get<raft::vote_reply>();
        if (request && !request->pre) voted(m.what.from, m.what.from, m.what.term);
        if (reply && reply->granted && !reply->pre) voted(m.what.from, m.what.to, m.what.term);
        const bool takes_part = (request || (reply && reply->granted)) && !rolled_back_.contains(m.what.from);
        if (takes_part && record_.configurations().size() == 0 && !record_.counts(m.what.from))
            wrong(m.what.from, "takes part in an election" + in_term(m.what.term) + ", although its disk was wiped");
    }

    /// The running process cannot know that its disk was rolled back, until a peer tells it. Its votes still elect nobody.
    void runs_rolled_back(node_id node) { rolled_back_.insert(node); }
    void ended(node_id node) override { rolled_back_.erase(node); }

private:
    void voted(node_id voter, node_id whom, lockstep::term t) {
        const durable_log& disk = record_.log(voter);
        world_.judged(checker_id::vote_durability);
        if (disk.term() == t && disk.voted_for() == whom) return;
        wrong(voter, "votes for node " + std::to_string(whom.value) + in_term(t) + ", but its disk holds term " +
                         std::to_string(disk.term().value) + " with a vote for node " +
                         std::to_string(disk.voted_for().value));
    }

    const raft_record& record_;
    std::map<node_id, raft::hard_state> durable_;
    std::set<node_id> rolled_back_;
};

}  // namespace lockstep::sim
