// Checks that a leader without a quorum stops sending heartbeats, so that its followers can elect another. A heartbeat
// that requests a reply needs contact with a majority, including the leader, within the maximum election timeout. A
// newly elected leader is exempt.
// Source: Ongaro 6.2 (check-quorum); docs/traps.md 11 (openraft #2080).
#pragma once

#include <sim/checkers/raft_record.hpp>
#include <sim/checkers/witness.hpp>

#include <lockstep/raft/options.hpp>

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace lockstep::sim {

class quorum_contact final : public witness {
public:
    quorum_contact(world& w, const raft_record& record, const raft::options& options,
                   std::function<time_point(node_id)> clock)
        : witness(w), record_(record), patience_(options.election_timeout_max + 2 * options.heartbeat_interval),
          grace_(2 * options.heartbeat_interval), clock_(std::move(clock)) {}

    void heard(const seen_message& m) override {
        if (!m.get<raft::heartbeat_reply>() && !m.get<raft::append_reply>()) return;
        if (record_.won(m.what.to, m.what.term)) leaders_[m.what.to].heard[m.what.from] = clock_(m.what.to);
    }
    void said(const seen_message& m) override {
        const auto* beat = m.get<raft::heartbeat>();
        if (!beat || beat->round == 0) return;
        const time_point now = clock_(m.what.from);
        leader& l = leaders_[m.what.from];
        if (l.term != m.what.term) l = {m.what.term, now, {}, {}};
        if (now - l.since <= patience_) return;
        std::set<node_id> near{m.what.from};
        for (const auto& [node, at] : l.heard)
            if (now - at <= patience_) near.insert(node);
        const configuration_record& history = record_.configurations();
        const auto& c = history.knows(l.term) ? history.newest_in(l.term) : record_.configuration_of(m.what.from);
        if (record_.decides(c, [&](node_id node) { return near.contains(node); })) l.alone_since.reset();
        else if (!l.alone_since) l.alone_since = now;  // a paused leader may send before it checks its quorum
        else if (now - *l.alone_since > grace_)
            wrong(m.what.from, "remains leader" + in_term(m.what.term) + ", but heard from only " +
                                   std::to_string(near.size() - 1) + " of " +
                                   std::to_string(c.value.members.size() - 1) + " peers within an election timeout");
    }

private:
    struct leader {
        lockstep::term term;
        time_point since{};
        std::map<node_id, time_point> heard;
        std::optional<time_point> alone_since;  ///< time of the first heartbeat sent without a quorum
    };
    const raft_record& record_;
    duration patience_;
    duration grace_;
    std::function<time_point(node_id)> clock_;
    std::map<node_id, leader> leaders_;
};

}  // namespace lockstep::sim
