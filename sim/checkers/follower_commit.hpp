// Checks that a follower's commit index exceeds neither its leader's nor the verified part of its own log. A
// heartbeat's commit index must not exceed the follower's acknowledgements in that term. A follower may apply an entry
// only if it is on its disk, and a leader whose messages reached that index reported it committed.
// After a restart, it may also apply what an earlier process was allowed to. After a restore, that covers only the
// entries that it knew as committed at the time of the backup.
// Source: Ongaro 3.5; docs/internals/traps.md 18 (etcd-io/raft #139).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace lockstep::sim {

class follower_commit final : public onlooker {
public:
    follower_commit(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void started(node_id node, log_position snapshot) override {
        log_index told = known_to(node);
        if (const auto backup = backups_.extract(node)) {
            noted_[node] = backup.mapped();
            told = {};
        }
        told = std::max(told, std::min(noted_[node], record_.log(node).last()));
        nodes_[node] = {std::max({snapshot.index, applied_[node], told}), false, {}, {}};
    }
    /// Unless restored() follows, the files that come back may be of any earlier moments.
    void wiped(node_id node) override {
        backups_[node] = ever_known_[node] = std::max(ever_known_[node], known_to(node));
        applied_.erase(node);
    }
    /// The commit index that the node's state may record now. A leader records an entry's outcome before it tells
    /// anybody that the entry is committed.
    log_index known_to(node_id node) {
        const log_index known = std::max(nodes_[node].told, applied_[node]);
        if (!nodes_[node].led) return known;
        return std::max(known, std::min(record_.committed().index, record_.log(node).last()));
    }
    /// `known` is the value of known_to() at the time of the backup.
    void restored(node_id node, log_index known) { backups_[node] = known; }

    void said(const seen_message& m) override {
        const node_id node = m.what.from;
        const auto* beat = m.get<raft::heartbeat>();
        if (beat || m.get<raft::append_request>()) nodes_[node].led = true;
        if (!beat || beat->commit.value == 0) return;
        const acknowledged& known = acks_[{node, m.what.to}];
        const log_index match = known.term == m.what.term ? known.index : log_index{};
        if (beat->commit > match)
            wrong(node, "tells node " + std::to_string(m.what.to.value) + " that index " +
                            std::to_string(beat->commit.value) + " is committed, but that node acknowledged only " +
                            std::to_string(match.value) + in_term(m.what.term));
    }

    void heard(const seen_message& m) override {
        seen& node = nodes_[m.what.to];
        if (const auto* reply = m.get<raft::append_reply>(); reply && !reply->rejected) {
            acknowledged& known = acks_[{m.what.to, m.what.from}];
            if (m.what.term < known.term) return;  // a late reply from an earlier term
            if (m.what.term > known.term) known = {m.what.term, {}};
            known.index = std::max(known.index, reply->index);
        } else if (const auto* append = m.get<raft::append_request>()) {
            node.told_that(m.what.term, append->commit, append->prev_index + append->entries.size());
        } else if (const auto* beat = m.get<raft::heartbeat>()) {
            node.told_that(m.what.term, beat->commit, beat->commit);
        } else if (const auto* offer = m.get<raft::snapshot_offer>()) {
            node.told_that(m.what.term, offer->at.index, offer->at.index);
        }
    }

    void installed(node_id node, log_position at, std::uint64_t) override {
        nodes_[node].told = std::max(nodes_[node].told, at.index);
    }
    void applied(const seen_apply& a) override {
        applied_[a.node] = std::max(applied_[a.node], a.entry.index);
        const seen& node = nodes_[a.node];
        const durable_log& disk = record_.log(a.node);
        world_.judged(checker_id::follower_commit);
        if (a.entry.index > disk.last())
            return wrong(a.node, "applied an entry that is not on its own disk", a.entry.index);
        const bool leads = node.led || record_.won(a.node, disk.term());
        if (!leads && a.entry.index > node.told)
            wrong(a.node, "applied beyond its known commit index " + std::to_string(node.told.value) + ",",
                  a.entry.index);
    }

private:
    struct seen {
        log_index told;    ///< the highest index that the node may consider committed
        bool led = false;  ///< the process has been leader, so it may have committed entries itself
        lockstep::term term;
        log_index reached{};  ///< the highest index that messages of `term` have covered

        void told_that(lockstep::term t, log_index commit, log_index reaches) {
            if (t < term) return;  // nodes ignore messages of older terms
            reached = t == term ? std::max(reached, reaches) : reaches;
            term = t;
            told = std::max(told, std::min(commit, reached));
        }
    };
    struct acknowledged {
        lockstep::term term;
        log_index index;
    };
    const raft_record& record_;
    std::map<node_id, seen> nodes_;
    std::map<node_id, log_index> ever_known_;  ///< before any wipe
    std::map<node_id, log_index> backups_;     ///< what the state of a wiped node may record, until its next start
    std::map<node_id, log_index> noted_;       ///< the same from then on. Its log may get those entries later
    std::map<node_id, log_index> applied_;     ///< the highest index that any process of the node has applied
    std::map<std::pair<node_id, node_id>, acknowledged> acks_;  ///< by (leader, follower)
};

}  // namespace lockstep::sim
