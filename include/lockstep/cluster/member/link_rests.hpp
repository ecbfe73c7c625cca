// Decides which links of a member rest, and what may be left out on them. No I/O; the caller passes in the time.
//
// A link rests once it has carried only routine messages for a while. Any other message ends that, so no edit waits.
// Voters always get every heartbeat. A member without a vote offers its leader to do with fewer, and only then does the
// leader leave any out. To Raft these are lost messages.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/codec/rest_note.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <variant>

namespace lockstep {

/// Whether nodes exchange this message also while nothing happens.
inline bool is_routine(const envelope_body& message) {
    if (const auto* m = std::get_if<raft::message>(&message))
        return std::holds_alternative<raft::heartbeat>(m->body) ||
               std::holds_alternative<raft::heartbeat_reply>(m->body);
    if (const auto* m = std::get_if<member_message>(&message)) return std::holds_alternative<standing_report>(m->body);
    if (const auto* query = std::get_if<synced_query>(&message)) return query->index == log_index{};
    return std::holds_alternative<synced_report>(message) && rest_note_in(message) != rest_note::wake;
}

class link_rests {
public:
    /// Between the heartbeats for a member that has made an offer.
    static constexpr duration beat_interval = std::chrono::seconds(2);
    static constexpr duration offer_life = std::chrono::seconds(10);
    static constexpr duration offer_interval = std::chrono::seconds(4);

    /// With 0, nothing ever rests.
    explicit link_rests(duration rest_after) : rest_after_(rest_after) {}

    bool is_enabled() const noexcept { return rest_after_ != duration::zero(); }
    /// Whether the node has used no link for a while, and has had no work of its own.
    bool is_node_at_rest(time_point now) const noexcept { return is_enabled() && now - stirred_at_ >= rest_after_; }
    bool rests(node_id peer) const { return links_.contains(peer) && links_.at(peer).rests; }

    void stir(time_point now) noexcept { stirred_at_ = now; }
    /// Returns whether that ends a rest.
    bool use(node_id peer, time_point now) {
        link& l = links_[peer];
        stirred_at_ = l.used_at = now;
        l.accepted_until = {};
        // A leader that has an offer may not know yet that the rest is over.
        if (now >= l.offered_until) l.excused_until = std::min(l.excused_until, now);
        return std::exchange(l.rests, false);
    }
    /// Returns whether a rest begins. `has_heartbeats`: one of the two nodes leads. Call use() when that changes.
    bool try_rest(node_id peer, bool is_connected, bool has_heartbeats, time_point now) {
        link& l = links_.try_emplace(peer, link{now}).first->second;
        if (l.rests || now - l.used_at < rest_after_) return false;
        l.rests = true;
        // Nobody asks such a peer anything. If it falls silent, the transport closes its connections.
        if (is_connected && !has_heartbeats) {
            l.offered_until = {};
            l.excused_until = never;
        }
        return true;
    }
    void forget(node_id peer) { links_.erase(peer); }

    /// Call for each message of the peer.
    void heard(node_id peer, time_point now) {
        const auto at = links_.find(peer);
        if (at == links_.end() || now >= std::max(at->second.accepted_until, at->second.offered_until)) return;
        at->second.excused_until = std::max(at->second.excused_until, now + beat_interval);
    }
    /// The peer's silence counts only from this time on, which may lie in the future.
    time_point excused_until(node_id peer) const {
        return links_.contains(peer) ? links_.at(peer).excused_until : time_point{};
    }

    // --- on a member without a vote ---

    /// Returns whether to send an offer now.
    bool try_offer(node_id leader, time_point now) {
        if (!rests(leader) || now < links_.at(leader).offered_until - offer_life + offer_interval) return false;
        link& l = links_.at(leader);
        patient_until_ = l.offered_until = now + offer_life;
        l.excused_until = now + beat_interval;
        return true;
    }
    /// Whether a leader may still act on an offer of this member.
    bool has_offered(time_point now) const noexcept { return now < patient_until_ + beat_interval; }

    // --- on the leader ---

    void take_offer(node_id peer, time_point now) {
        if (rests(peer)) links_.at(peer).accepted_until = now + offer_life;
    }
    /// Returns false if this heartbeat is to be left out. Precondition: the peer has no vote.
    bool try_beat(node_id peer, const raft::heartbeat& beat, time_point now) {
        if (!rests(peer)) return true;
        link& l = links_.at(peer);
        if (now < l.accepted_until && now < l.beat_at + beat_interval && beat.commit == l.commit_told) return false;
        l.beat_at = now;
        l.commit_told = beat.commit;
        return true;
    }

private:
    struct link {
        time_point used_at{};
        bool rests = false;
        time_point excused_until{};
        time_point offered_until{};   ///< the end of this node's last offer
        time_point accepted_until{};  ///< the end of the peer's
        time_point beat_at{};
        log_index commit_told{};
    };

    duration rest_after_;
    std::map<node_id, link> links_;
    time_point stirred_at_{};
    time_point patient_until_ = time_point::min();
};

}  // namespace lockstep
