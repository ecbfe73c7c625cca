// Derives the configurations, each term's winner and the committed entries from the cluster's disks. Checkers compare
// this record with the messages that nodes send and the entries that they apply.
#pragma once

#include <sim/checkers/configuration_record.hpp>
#include <sim/checkers/durable_log.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sim {

class raft_record {
public:
    /// `founders` vote from the beginning. `spares` are the nodes that may join later.
    explicit raft_record(const std::vector<node_id>& founders, const std::vector<node_id>& spares = {})
        : history_(founders) {
        for (const auto* nodes : {&founders, &spares})
            for (const node_id id : *nodes) members_.emplace(id, member{});
    }
    void add_spare(node_id node) { members_.emplace(node, member{}); }
    /// `disk` returns the disk id that a wiped node has taken since, or an empty one.
    void set_new_disks(std::function<disk_id(node_id)> disk) { new_disk_ = std::move(disk); }

    const durable_log& log(node_id node) const { return members_.at(node).log; }
    /// Whether new votes and entries on this disk count toward a quorum. False if it was wiped after taking part,
    /// unless its log makes the new disk a voter.
    bool counts(node_id node) const { return members_.at(node).intact || votes_anew(node); }
    /// Whether the node was wiped, and its log makes the new disk a voter.
    bool votes_anew(node_id node) const { return lists_new_disk(configuration_of(node).value, node); }
    /// Whether the leader of `t` may take the node for a learner.
    bool may_be_learner(node_id node, lockstep::term t) const {
        return !history_.newest_in(t).value.voters.contains(node);
    }
    /// The number of nodes, spare ones too.
    std::size_t size() const noexcept { return members_.size(); }
    /// The position of the node's durable snapshot.
    const log_position& snapshot(node_id node) const { return members_.at(node).snapshot; }

    const configuration_record& configurations() const noexcept { return history_; }
    const raft::configuration_at& committed_configuration() const { return history_.at(committed_); }
    /// The last configuration on the node's disk, committed or not.
    const raft::configuration_at& configuration_of(node_id node) const {
        const member& m = members_.at(node);
        return history_.at(m.log.holds(m.snapshot) ? log_position{m.log.last(), m.log.last_term()} : m.snapshot);
    }
    /// Whether the nodes for which `is_in` holds decide for a leader with this configuration. Once a joint one is
    /// committed, the leader may have left it by an entry that is on no disk yet.
    template <class Predicate>
    bool decides(const raft::configuration_at& c, Predicate is_in) const {
        return c.index <= committed_.index ? is_majority_of(c.value.voters, is_in) : is_quorum_of(c.value, is_in);
    }

    /// The node that got durable votes in `t` from a majority of each set of its own configuration, or else no_node.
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
        history_.persisted(m.log, w);
        count_vote(node, w.term, w.voted_for);
        if (!counts(node)) return gone;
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
        // The founding lists the disk of each founder, even of one that has stored no term yet.
        const bool has_founded = committed_.index != log_index{} && history_.at({}).value.is_voter(node);
        m = {{}, std::move(m.own), {}, m.intact && m.log.term().value == 0 && !has_founded};
    }
    void snapshot_kept(node_id node, log_position at) { members_.at(node).snapshot = at; }

private:
    struct member {
        durable_log log;
        /// For each term that may still commit, its last entry that was stored during that term. Ascending.
        std::vector<log_position> own;
        log_position snapshot;
        bool intact = true;  ///< the disk was not wiped after it took part

        log_index end_in(lockstep::term t) const noexcept {
            for (const log_position& end : own)
                if (end.term == t) return end.index;
            return {};
        }
    };

    struct candidacy {
        const raft::configuration* electorate = nullptr;  ///< the candidate's configuration when it voted for itself
        std::set<node_id> voters;
    };

    bool lists_new_disk(const raft::configuration& c, node_id node) const {
        const disk_id disk = new_disk_ ? new_disk_(node) : disk_id{};
        return !disk.empty() && c.is_voter(node, disk);
    }

    void count_vote(node_id voter, lockstep::term t, node_id candidate) {
        if (t.value == 0) return;  // no election: a node's first write only marks its log as written
        if (!members_.contains(candidate) || winner(t) != no_node) return;
        candidacy& c = votes_[t][candidate];
        if (!c.electorate) c.electorate = &configuration_of(candidate).value;
        if (members_.at(voter).intact || lists_new_disk(*c.electorate, voter)) c.voters.insert(voter);
        if (!is_quorum_of(*c.electorate, [&](node_id node) { return c.voters.contains(node); })) return;
        winners_.emplace(t, candidate);
        votes_.erase(t);  // earlier terms may still be won, if a disk is slow to store a vote
        last_won_ = {t, candidate};
    }

    void count_holders(lockstep::term t) {
        if (t < committed_.term) return;
        for (auto& [node, m] : members_)
            std::erase_if(m.own, [&](const log_position& end) { return end.term < committed_.term; });
        for (log_index reached = last_held(t); reached > committed_.index; reached = last_held(t)) commit(reached, t);
    }
    /// Tries each entry that ends a disk's part of the term, or that precedes a configuration.
    log_index last_held(lockstep::term t) const {
        log_index best = committed_.index;
        for (const auto& [node, m] : members_) {
            for (log_index end = m.end_in(t); end > best;) {
                const raft::configuration_at& c = history_.at({end, t});
                if (decides(c, [&](node_id voter) { return members_.at(voter).end_in(t) >= end; })) best = end;
                else end = c.index > history_.at({{}, t}).index ? c.index - 1 : log_index{};
            }
        }
        return best;
    }
    void commit(log_index reached, lockstep::term t) {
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
    configuration_record history_;
    std::function<disk_id(node_id)> new_disk_;
    std::map<lockstep::term, std::map<node_id, candidacy>> votes_;
    std::map<lockstep::term, node_id> winners_;
    std::pair<lockstep::term, node_id> last_won_;
    log_position committed_;
    std::vector<entry_mark> marks_;      ///< the committed entries, from index 1 on
    std::vector<lockstep::term> terms_;  ///< the term in which each was committed
};

}  // namespace lockstep::sim
