// Checks that pre-votes do not change terms. A node may learn a higher term from a snapshot, or from any
// message except a pre-vote request or grant. It may campaign only in a term for which a majority,
// including itself, granted pre-votes, or which its leader handed to it. So an isolated node's term grows by at most
// one. A grant carries the requested term, and a rejection the voter's own.
// Source: Ongaro 9.6; docs/internals/traps.md 5, 6, 7.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

class pre_vote final : public onlooker {
public:
    pre_vote(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void heard(const seen_message& m) override {
        node_terms& known = nodes_[m.what.to];
        const auto* request = m.get<raft::vote_request>();
        const auto* reply = m.get<raft::vote_reply>();
        if (m.get<raft::timeout_now>()) known.handed.insert(m.what.term + 1);
        if (request && request->pre) known.asked[m.what.from].insert(m.what.term);
        else if (reply && reply->pre && reply->granted) known.granted[m.what.term].insert(m.what.from);
        else if (m.what.term > record_.log(m.what.to).term()) known.heard.insert(m.what.term);
    }

    void said(const seen_message& m) override {
        const auto* reply = m.get<raft::vote_reply>();
        if (!reply || !reply->pre || !reply->granted) return;
        if (!nodes_[m.what.from].asked[m.what.to].contains(m.what.term))
            wrong(m.what.from, "grants node " + std::to_string(m.what.to.value) +
                                   " a pre-vote that it was not asked for," + in_term(m.what.term));
    }

    void persisted(const seen_write& w) override {
        node_terms& known = nodes_[w.node];
        const lockstep::term t = w.what.term, before = w.gone.before;
        const raft::configuration* const earlier =
            std::exchange(known.configuration, &record_.configuration_of(w.node).value);
        if (t <= before) return;
        world_.judged(checker_id::pre_vote);
        // Find the justification for the new term. Once the term is durable, the records up to it can be dropped.
        const bool told = known.heard.contains(t) || record_.snapshot(w.node).term == t;
        // The write may also hold entries from before and after the campaign.
        const auto grants = [&](node_id node) { return node == w.node || known.granted[t].contains(node); };
        bool may_stand = known.handed.contains(t) || is_quorum_of(*known.configuration, grants) ||
                         (earlier && is_quorum_of(*earlier, grants));
        for (const auto& [index, c] : w.what.configurations) may_stand = may_stand || is_quorum_of(c, grants);
        const bool stands = w.what.voted_for == w.node;
        if (!told && !may_stand)
            wrong(w.node, "went from term " + std::to_string(before.value) + " to " + std::to_string(t.value) +
                              " without receiving that term or winning a pre-vote");
        else if (stands && !may_stand) wrong(w.node, "campaigns" + in_term(t) + " without winning a pre-vote");
        known.heard.erase(known.heard.begin(), known.heard.upper_bound(t));
        known.handed.erase(known.handed.begin(), known.handed.upper_bound(t));
        known.granted.erase(known.granted.begin(), known.granted.upper_bound(t));
        for (auto& [node, terms] : known.asked) terms.erase(terms.begin(), terms.lower_bound(t));
    }
    void wiped(node_id node) override { nodes_.erase(node); }

private:
    struct node_terms {
        std::set<lockstep::term> heard;                       ///< received terms above the durable term
        std::set<lockstep::term> handed;                      ///< terms for which a leader told this node to stand
        std::map<lockstep::term, std::set<node_id>> granted;  ///< pre-votes granted to this node, by term
        std::map<node_id, std::set<lockstep::term>> asked;    ///< terms of received pre-vote requests, by sender
        const raft::configuration* configuration = nullptr;   ///< on its disk after the last write
    };
    const raft_record& record_;
    std::map<node_id, node_terms> nodes_;
};

}  // namespace lockstep::sim
