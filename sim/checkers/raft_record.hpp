// Derives each term's winner and the committed entries from the cluster's disks. Checkers compare this record with the
// messages that nodes send and the entries that they apply.
#pragma once

#include <sim/checkers/durable_log.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <vector>

namespace lockstep::sim {

class raft_record {
public:
    explicit raft_record(const std::vector<node_id>& voters) {
        for (const node_id id : voters) members_.emplace(id, member{});
    }

    const durable_log& log(node_id node) const { return members_.at(node).log; }
    /// Whether new votes and entries on this disk count toward a quorum. False if it was wiped after taking part.
    bool counts(node_id node) const { return members_.at(node).counts; }
    bool is_majority(std::size_t nodes) const noexcept { return 2 * nodes > members_.size(); }
    std::size_t size() const noexcept { return members_.size(); }
    /// The position of the node's durable snapshot.
    const log_position& snapshot(node_id node) const { return members_.at(node).snapshot; }

    /// The node for which a majority durably voted in `t`, or no_node if there is none yet.
    node_id winner(lockstep::term t) const {
        if (t == last_won_.first) return last_won_.second;
        const auto found = winners_.find(t);
        return found == winners_.end() ? no_node : found->second;
    }
    /// The number of terms that have a winner.
    std::size_t elections() const noexcept { return winners_.size(); }
    bool won(node_id node, lockstep::term t) const { return node != no_node && winner(t) == node; }

    /// The last entry that a majority of disks stored during the entry's own term. It commits all earlier entries. An
    /// entry stored in a later term counts only with an entry of that term (Ongaro 3.6.2). A copy stored in time keeps
    /// counting after its node changes terms, because the leader's own disk may be the last to finish.
    const log_position& committed() const noexcept { return committed_; }
    /// Null if the entry is not committed, or if all its holders had already compacted it when it was committed.
    const entry_mark* committed_at(log_index index) const noexcept {
        if (index.value == 0 || index.value > marks_.size()) return nullptr;
        const entry_mark& mark = marks_[index.value - 1];
        return mark.term.value == 0 ? nullptr : &mark;
    }

    /// The term in which the entry was committed, directly or by a later entry. Precondition:
    /// committed_at() is not null.
    lockstep::term committed_in(log_index index) const { return terms_[index.value - 1]; }

    durable_log::cut persisted(node_id node, const durable_write& w) {
        member& m = members_.at(node);
        auto gone = m.log.apply(w);
        count_vote(node, w.term, w.voted_for);
        if (!m.counts) return gone;
        if (!gone.marks.empty()) std::erase_if(m.own, [&](const log_position& end) { return !m.log.holds(end); });
        if (!w.entries.empty() && w.entries.back().term == w.term) {
            if (m.own.empty() || m.own.back().term != w.term) m.own.push_back({});
            m.own.back() = {m.log.last(), w.term};
            count_holders(w.term);
        }
        return gone;
    }
    /// Entries stored before the wipe keep counting for their terms, because a leader may hold
    /// acknowledgements for them.
    void wiped(node_id node) {
        member& m = members_.at(node);
        m = {{}, std::move(m.own), {}, m.counts && m.log.term().value == 0};
    }
    void snapshot_kept(node_id node, log_position at) { members_.at(node).snapshot = at; }

private:
    struct member {
        durable_log log;
        /// For each term that may still commit, its last entry that was stored during that term. Ascending.
        std::vector<log_position> own;
        log_position snapshot;
        bool counts = true;

        log_index end_in(lockstep::term t) const noexcept {
            for (const log_position& end : own)
                if (end.term == t) return end.index;
            return {};
        }
    };

    void count_vote(node_id voter, lockstep::term t, node_id candidate) {
        if (t.value == 0) return;  // no election: a node's first write only marks its log as written
        if (candidate == no_node || winner(t) != no_node || !members_.at(voter).counts) return;
        auto& votes = votes_[t];
        votes[voter] = candidate;
        const auto same = [&](const auto& vote) { return vote.second == candidate; };
        if (!is_majority(static_cast<std::size_t>(std::count_if(votes.begin(), votes.end(), same)))) return;
        winners_.emplace(t, candidate);
        votes_.erase(t);  // earlier terms may still be won, if a disk is slow to store a vote
        last_won_ = {t, candidate};
    }

    void count_holders(lockstep::term t) {
        if (t < committed_.term) return;
        ends_.clear();
        for (auto& [node, m] : members_) {
            std::erase_if(m.own, [&](const log_position& end) { return end.term < committed_.term; });
            ends_.push_back(m.end_in(t));
        }
        std::sort(ends_.begin(), ends_.end(), std::greater<>());
        const log_index reached = ends_[members_.size() / 2];
        if (reached <= committed_.index) return;
        marks_.resize(reached.value);
        terms_.resize(reached.value, t);
        for (log_index i = committed_.index + 1; i <= reached; ++i) marks_[i.value - 1] = mark_among({reached, t}, i);
        committed_ = {reached, t};
    }
    entry_mark mark_among(log_position held, log_index i) const {
        for (const auto& [node, m] : members_)
            if (const entry_mark* mark = m.log.at(i); mark && m.log.term_at(held.index) == held.term) return *mark;
        return {};
    }

    std::map<node_id, member> members_;
    std::map<lockstep::term, std::map<node_id, node_id>> votes_;
    std::map<lockstep::term, node_id> winners_;
    std::pair<lockstep::term, node_id> last_won_;
    log_position committed_;
    std::vector<entry_mark> marks_;      ///< the committed entries, from index 1 on
    std::vector<lockstep::term> terms_;  ///< the term in which each was committed
    std::vector<log_index> ends_;        ///< scratch
};

}  // namespace lockstep::sim
