// Checks that a message from the current leader resets the election timer, however slow the disk is.
// After a heartbeat, append or snapshot offer that it answered, a node must not campaign for the minimum
// election timeout on its own clock. That timeout includes twice the round trip to the leader. Without leases, a report
// that the leader is gone lets the node campaign at once.
//
// Replies show which messages the node has processed. A rejection proves this for the rejected append. An
// acknowledgement above both the snapshot and the term's earlier acknowledgements proves it for the first message that
// reached its index.
// Source: Ongaro 3.4, 4.2.3; docs/internals/traps.md 9 (redpanda #30817).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>
#include <sim/checkers/told_round_trips.hpp>

#include <lockstep/raft/options.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::sim {

class election_timer final : public onlooker {
public:
    /// `clock` reads a node's monotonic clock. A node tells its core the round trip once a `turn`.
    election_timer(world& w, const raft_record& record, const raft::options& options,
                   std::function<time_point(node_id)> clock, duration turn = {})
        : onlooker(w), record_(record), options_(options), clock_(std::move(clock)), turn_(turn) {}

    void started(node_id node, log_position) override {
        nodes_[node] = {};
        round_trips_.forget(node);
    }
    void told_round_trip(node_id node, node_id peer, duration told) override {
        round_trips_.add(node, peer, told, clock_(node));
    }

    void told_gone(node_id node, node_id peer) override {
        if (options_.lease_drift_ppm == 0) nodes_[node].gone_at[peer] = clock_(node);
    }

    void heard(const seen_message& m) override {
        seen& node = nodes_[m.what.to];
        const auto* reply = m.get<raft::vote_reply>();
        // A granted pre-vote counts as raising the term: the node may already be a candidate in it.
        const bool pre = m.get<raft::vote_request>() || (reply && reply->pre && !reply->granted);
        if (!pre) node.term = std::max(node.term, m.what.term);
        if (m.get<raft::timeout_now>()) node.term = std::max(node.term, m.what.term + 1);
        const lockstep::term own = std::max(node.term, record_.log(m.what.to).term());
        if (m.what.term != own || !record_.won(m.what.from, own)) return;
        if (node.led != own) node.follows_in(own, m.what.from);
        const time_point now = clock_(m.what.to);
        if (const auto* beat = m.get<raft::heartbeat>()) {
            node.heard = now;
            node.told(beat->commit, now);  // the node's log reaches this index
        } else if (const auto* offer = m.get<raft::snapshot_offer>()) {
            node.told(offer->at.index, now);
        } else if (const auto* append = m.get<raft::append_request>()) {
            node.reaching.push_back({append->prev_index, append->prev_index + append->entries.size(), now});
        }
    }
    void said(const seen_message& m) override {
        seen& node = nodes_[m.what.from];
        // Messages produced before the heartbeat was processed leave before its reply. A reply to a
        // former leader has round 0.
        if (const auto* reply = m.get<raft::heartbeat_reply>(); reply && reply->round != 0 && node.heard)
            node.answers(*node.heard);
        if (const auto* reply = m.get<raft::append_reply>();
            reply && m.what.term == node.led && record_.won(m.what.to, node.led)) {
            if (!reply->rejected) node.acknowledges(reply->index, kept(m.what.from));
            else if (reply->hint_term.value != 0)
                node.refuses(reply->rejected_prev);  // without a hint, it may be a reply to a former leader
        }
        const auto* request = m.get<raft::vote_request>();
        if (!request || !request->pre || !node.answered || node.has_lost_leader()) return;
        world_.judged(checker_id::election_timer);
        const duration since = clock_(m.what.from) - *node.answered;
        if (since < raft::timeout_min(options_, least_round_trip(m.what.from, node)))
            wrong(m.what.from, "campaigns for term " + std::to_string(m.what.term.value) + " only " +
                                   std::to_string(since.count() / 1'000'000) + " ms after hearing from its leader");
    }

private:
    /// A message from the leader that could make the node acknowledge its log up to `end`.
    struct reach {
        std::optional<log_index> prev;  ///< set for appends only
        log_index end;
        time_point at;
    };
    struct seen {
        lockstep::term term;
        std::optional<time_point> heard;     ///< arrival of the last heartbeat
        std::optional<time_point> answered;  ///< arrival of the last message that was answered
        node_id answered_to;                 ///< its sender
        std::map<node_id, time_point> gone_at;
        lockstep::term led;  ///< the term to which the fields below apply
        node_id leader;
        std::vector<reach> reaching;  ///< messages not yet acknowledged or rejected, in arrival order
        log_index acknowledged;

        void follows_in(lockstep::term t, node_id whom) {
            led = t;
            leader = whom;
            reaching.clear();
            acknowledged = {};
        }
        void answers(time_point at) {
            answered = std::max(answered.value_or(at), at);
            answered_to = leader;
        }
        bool has_lost_leader() const { return gone_at.contains(answered_to) && gone_at.at(answered_to) >= answered; }
        void told(log_index end, time_point at) {
            const bool first = std::ranges::none_of(reaching, [&](const reach& r) { return r.end >= end; });
            if (first && end > acknowledged) reaching.push_back({std::nullopt, end, at});
        }
        void refuses(log_index prev) {
            const auto first = std::ranges::find(reaching, std::optional(prev), &reach::prev);
            if (first == reaching.end()) return;
            answers(first->at);
            reaching.erase(first);
        }
        void acknowledges(log_index index, log_index kept) {
            if (index <= acknowledged) return;
            acknowledged = index;
            const auto first = std::ranges::find_if(reaching, [&](const reach& r) { return r.end >= index; });
            if (index > kept && first != reaching.end()) answers(first->at);
            std::erase_if(reaching, [&](const reach& r) { return r.end <= index; });
        }
    };

    /// The core uses the longest round trip to a voter, which is at least this one.
    duration least_round_trip(node_id id, const seen& node) {
        if (!record_.configuration_of(id).value.is_voter(node.leader)) return duration::zero();
        return round_trips_.since(id, node.leader, *node.answered - turn_).shortest;
    }

    /// The index that the node's snapshot or log base covers. An append that ends below it is answered with this index.
    log_index kept(node_id node) const {
        return std::max(record_.log(node).base().index, record_.snapshot(node).index);
    }

    const raft_record& record_;
    raft::options options_;
    std::function<time_point(node_id)> clock_;
    duration turn_;
    told_round_trips round_trips_;
    std::map<node_id, seen> nodes_;
};

}  // namespace lockstep::sim
