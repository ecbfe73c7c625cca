// Notices that a peer has lost entries that it had acknowledged, for example because its virtual disk was rolled back.
// Replication with that peer never ends, so an administrator must be told.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/raft/message.hpp>
#include <lockstep/raft/progress.hpp>

#include <algorithm>
#include <map>
#include <variant>

namespace lockstep {

/// Whether the only voter appends other entries than those that `core` knows to be committed. Its state was then
/// restored from an older backup. With more voters, such an append may just come from a deposed leader.
inline bool contradicts_committed(const raft::core& core, const raft::message& m) {
    const auto* const append = std::get_if<raft::append_request>(&m.body);
    const raft::configuration& members = core.configuration().value;
    if (!append || m.term < core.current_term() || members.is_joint() || members.voters.size() != 1 ||
        !members.is_voter(m.from))
        return false;
    const auto differs = [&](log_index index, term t) {
        return index <= core.commit_index() && core.term_at(index).value_or(t) != t;
    };
    return differs(append->prev_index, append->prev_term) ||
           std::ranges::any_of(append->entries, [&](const raft::entry& e) { return differs(e.index, e.term); });
}

/// Tells a leader which follower has lost entries.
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
