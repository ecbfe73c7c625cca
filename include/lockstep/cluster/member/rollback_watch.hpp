// Notices that a node has lost data that it had stored, for example because its virtual disk was rolled back.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/raft/message.hpp>
#include <lockstep/raft/progress.hpp>

#include <map>

namespace lockstep {

/// Whether this disk has opened a session that its identity file does not know.
inline bool lacks_session(const stored_promises& known, const node_identity& identity) {
    return known.disk == identity.disk && known.session > identity.session;
}

/// Whether a peer's knowledge proves that this node's state is older than it once was. A late report proves nothing
/// false: a node stores its session number before it uses it, and only a later leader removes acknowledged entries.
inline bool proves_rollback(const stored_promises& known, const node_identity& identity, const raft::core& core) {
    if (lacks_session(known, identity)) return true;
    if (known.disk != identity.disk || core.current_term() > known.term) return false;
    const log_position& at = known.acknowledged;  // its term is 0 if the leader has compacted that entry
    return at.index > core.last_index() || (at.term != term{} && core.term_at(at.index).value_or(at.term) != at.term);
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
