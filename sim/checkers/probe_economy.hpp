// Checks that the probes needed to reconcile diverged logs grow with the number of terms, not of entries. A follower's
// rejection hint may decrease at most once for each term in the two logs.
// Source: Ongaro and Ousterhout 5.3; docs/internals/traps.md 24.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <map>
#include <set>

namespace lockstep::sim {

class probe_economy final : public onlooker {
public:
    probe_economy(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void started(node_id node, log_position) override { searches_.erase(node); }

    void said(const seen_message& m) override {
        const auto* reply = m.get<raft::append_reply>();
        if (!reply || !reply->rejected || !record_.won(m.what.to, m.what.term)) return;
        search& s = searches_[m.what.from];
        if (s.term != m.what.term) s = {m.what.term, reply->index, 0};
        world_.judged(checker_id::probe_economy);
        if (reply->index >= s.lowest) return;
        s.lowest = reply->index;
        if (++s.steps <= free_steps) return;
        const std::size_t terms = terms_of(m.what.from) + terms_of(m.what.to);
        if (s.steps > terms + free_steps)
            wrong(m.what.from,
                  "lowered its rejection hint " + std::to_string(s.steps) + " times" + in_term(m.what.term) +
                      ", although the two logs have only " + std::to_string(terms) + " terms in all,",
                  reply->index);
    }

private:
    /// An allowance for terms that are in a log in memory but not yet on its disk.
    static constexpr std::size_t free_steps = 4;

    struct search {
        lockstep::term term;  ///< the leader's term
        log_index lowest;     ///< the follower's lowest hint so far
        std::size_t steps = 0;
    };

    std::size_t terms_of(node_id node) const {
        const durable_log& disk = record_.log(node);
        std::set<lockstep::term> terms{disk.base().term};
        for (log_index i = disk.first(); i <= disk.last(); ++i) terms.insert(disk.at(i)->term);
        return terms.size();
    }

    const raft_record& record_;
    std::map<node_id, search> searches_;
};

}  // namespace lockstep::sim
