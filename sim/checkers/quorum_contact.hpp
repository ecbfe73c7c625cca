// Checks that a leader without a quorum stops sending heartbeats, so that its followers can elect another. A heartbeat
// that requests a reply needs contact with a majority, including the leader, within the maximum election timeout. A
// newly elected leader is exempt. The timeout includes four times the longest round trip to a voter. A part of a frame
// is contact too, from the turn in which the node passes it to its core.
// Source: Ongaro 6.2 (check-quorum); docs/internals/traps.md 11 (openraft #2080).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>
#include <sim/checkers/told_round_trips.hpp>

#include <lockstep/raft/options.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace lockstep::sim {

class quorum_contact final : public onlooker {
public:
    /// `clock` reads a node's monotonic clock. A node tells its core the state of its links once a `turn`.
    quorum_contact(world& w, const raft_record& record, const raft::options& options,
                   std::function<time_point(node_id)> clock, duration turn = {})
        : onlooker(w), record_(record), options_(options), grace_(2 * options.heartbeat_interval), turn_(turn),
          clock_(std::move(clock)) {}

    void started(node_id node, log_position) override {
        round_trips_.forget(node);
        parts_.erase(node);
    }
    void told_round_trip(node_id node, node_id peer, duration told) override {
        round_trips_.add(node, peer, told, clock_(node));
    }
    void told_arrival(node_id node, node_id peer, time_point at) override {
        part& last = parts_[node][peer];
        if (at > last.at) last = {at, false};
    }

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
        count_parts(m.what.from, l, now);
        const configuration_record& history = record_.configurations();
        const auto& c = history.knows(l.term) ? history.newest_in(l.term) : record_.configuration_of(m.what.from);
        const duration patience = raft::timeout_max(options_, longest_round_trip(m.what.from, c.value, now)) + grace_;
        if (now - l.since <= patience) return l.alone_since.reset();
        world_.judged(checker_id::quorum_contact);
        std::set<node_id> near{m.what.from};
        for (const auto& [node, at] : l.heard)
            if (now - at <= patience) near.insert(node);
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
    /// The last part of a frame from a peer.
    struct part {
        time_point at{};
        bool counted = false;
    };

    /// The core has heard of a part by the first heartbeat that is a whole turn later, even if the process was paused.
    void count_parts(node_id id, leader& l, time_point now) {
        for (auto& [peer, last] : parts_[id]) {
            if (last.counted) continue;
            l.heard[peer] = now;
            last.counted = now >= last.at + turn_;
        }
    }
    duration longest_round_trip(node_id id, const raft::configuration& c, time_point now) {
        duration longest{};
        for (const auto& [peer, member] : c.members)
            if (c.is_voter(peer)) longest = std::max(longest, round_trips_.since(id, peer, now - turn_).longest);
        return longest;
    }

    const raft_record& record_;
    raft::options options_;
    duration grace_;
    duration turn_;
    std::function<time_point(node_id)> clock_;
    std::map<node_id, leader> leaders_;
    told_round_trips round_trips_;
    std::map<node_id, std::map<node_id, part>> parts_;  ///< by receiver and sender
};

}  // namespace lockstep::sim
