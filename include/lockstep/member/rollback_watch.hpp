// Tells a leader which follower lost entries that it had acknowledged, for example because its virtual disk was rolled
// back. Such a follower refuses every append and never catches up, so an administrator must be told.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/raft/message.hpp>
#include <lockstep/raft/progress.hpp>

#include <map>

namespace lockstep {

class rollback_watch {
public:
    /// Call with a follower's reply to an append, before the leader's core sees it. Returns true when the replies first
    /// show that the follower has lost log entries.
    bool lost_entries(node_id peer, const raft::append_reply& answer, const raft::progress& known) {
        if (!known.counts || !answer.rejected) {
            refusals_.erase(peer);
            return false;
        }
        if (answer.rejected_prev != known.match || answer.index >= known.match) return false;
        return ++refusals_[peer] == refusals_believed;
    }
    bool lost_entries(node_id peer) const {
        const auto refusals = refusals_.find(peer);
        return refusals != refusals_.end() && refusals->second >= refusals_believed;
    }

private:
    /// The number of rejected appends that proves a loss. One is not enough: it may be a delayed reply from before the
    /// follower acknowledged the entries.
    static constexpr unsigned refusals_believed = 3;

    std::map<node_id, unsigned> refusals_;  ///< consecutive rejections that contradict an earlier acknowledgement
};

}  // namespace lockstep
