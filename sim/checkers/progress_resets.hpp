// The terms in which a leader may forget how far a follower's log reaches: the follower has come back with another
// state, or it has rejected an append while it may lack a vote. Such a rejection is believed even if it is stale.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

class progress_resets {
public:
    explicit progress_resets(const raft_record& record) : record_(record) {}

    void wiped(node_id node) { wiped_in_[node] = newest_; }
    /// A node that was rolled back takes its new disk id at a later start.
    void started(node_id node) {
        if (wiped_in_.contains(node)) wiped(node);
    }
    /// Call for each message that is sent or delivered.
    void seen(const seen_message& m) {
        if (m.get<raft::heartbeat>() || m.get<raft::append_request>()) newest_ = std::max(newest_, m.what.term);
        const auto* const reply = m.get<raft::append_reply>();
        if (!reply || !reply->rejected) return;
        if (wiped_in_.contains(m.what.from) || record_.may_be_learner(m.what.from, m.what.term))
            rejections_.insert({m.what.from, m.what.term});
    }

    bool allow(node_id follower, term t) const {
        return rejections_.contains({follower, t}) || (wiped_in_.contains(follower) && t <= wiped_in_.at(follower));
    }

private:
    const raft_record& record_;
    term newest_;  ///< that has had a leader
    std::map<node_id, term> wiped_in_;
    std::set<std::pair<node_id, term>> rejections_;
};

}  // namespace lockstep::sim
