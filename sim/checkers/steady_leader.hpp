// Checks that links which are only slow cause no election. Once all members follow one leader, no node enters a later
// term, until a process ends. It applies to runs without faults: see is_only_slow().
// Source: Ongaro 3.9 (broadcast time far below the election time-out).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>

namespace lockstep::sim {

class steady_leader final : public onlooker {
public:
    steady_leader(world& w, const raft_record& record, std::size_t members)
        : onlooker(w), record_(record), members_(members) {}

    void ended(node_id node) override {
        followers_.clear();
        if (const lockstep::term t = record_.log(node).term(); record_.won(node, t)) over_ = std::max(over_, t);
    }

    void said(const seen_message& m) override {
        if (!m.get<raft::heartbeat_reply>() && !m.get<raft::append_reply>()) return;
        if (m.what.term < term_ || m.what.term <= over_ || !record_.won(m.what.to, m.what.term)) return;
        if (m.what.term > term_) followers_.clear();
        term_ = m.what.term;
        leader_ = m.what.to;
        followers_.insert(m.what.from);
    }
    void persisted(const seen_write& w) override {
        if (followers_.size() + 1 == members_) world_.judged(checker_id::steady_leader);
        if (followers_.empty() || w.what.term <= term_) return;
        if (followers_.size() + 1 < members_) return followers_.clear();
        wrong(w.node, "enters term " + std::to_string(w.what.term.value) +
                          " on links that are only slow, although all " + "followed node " +
                          std::to_string(leader_.value) + in_term(term_));
    }

private:
    const raft_record& record_;
    std::size_t members_;
    lockstep::term term_;
    lockstep::term over_;  ///< the last term whose leader has ended; its heartbeats may still be answered
    node_id leader_;
    std::set<node_id> followers_;  ///< the nodes that have answered `leader_` in `term_`
};

}  // namespace lockstep::sim
