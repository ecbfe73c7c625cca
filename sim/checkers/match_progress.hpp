// Checks that a leader's match index for a follower never decreases within a term. Even after stale rejections, the
// leader must not resend acknowledged entries, except as progress_resets.hpp allows.
// Source: Ongaro 3.5; docs/internals/traps.md 17 (etcd #1207).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/progress_resets.hpp>
#include <sim/checkers/raft_record.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace lockstep::sim {

class match_progress final : public onlooker {
public:
    match_progress(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void wiped(node_id node) override { resets_.wiped(node); }
    void started(node_id node, log_position) override { resets_.started(node); }

    void heard(const seen_message& m) override {
        const auto* reply = m.get<raft::append_reply>();
        resets_.seen(m);
        if (!reply || reply->rejected || !record_.won(m.what.to, m.what.term)) return;
        acknowledged& known = acks_[{m.what.to, m.what.from}];
        if (m.what.term < known.term) return;  // a late reply from an earlier term
        if (m.what.term > known.term) known = {m.what.term, {}};
        known.index = std::max(known.index, reply->index);
    }
    void said(const seen_message& m) override {
        const auto* append = m.get<raft::append_request>();
        resets_.seen(m);
        if (!append || resets_.allow(m.what.to, m.what.term)) return;
        const acknowledged& known = acks_[{m.what.from, m.what.to}];
        if (known.term == m.what.term) world_.judged(checker_id::match_progress);
        if (known.term == m.what.term && append->prev_index < known.index)
            wrong(m.what.from, "sends an append after index " + std::to_string(append->prev_index.value) + " to node " +
                                   std::to_string(m.what.to.value) + ", which already acknowledged " +
                                   std::to_string(known.index.value) + in_term(m.what.term));
    }

private:
    struct acknowledged {
        lockstep::term term;
        log_index index;
    };
    const raft_record& record_;
    progress_resets resets_{record_};
    std::map<std::pair<node_id, node_id>, acknowledged> acks_;  ///< by (leader, follower)
};

}  // namespace lockstep::sim
